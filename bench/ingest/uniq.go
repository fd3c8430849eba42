package ingest

import "bytes"

// uniqFormat is the output of uniq -c: a right-aligned count, a space and the key.
var uniqFormat = format{
	name:   Uniq,
	layout: "lines of uniq -c: count, key",
	sniff:  sniffUniq,
	read:   func(src *source, in *collector) error { return readRows(src, in, in.parseUniq) },
}

// sniffUniq requires counts that are padded to a common width, which is 7 for GNU and 4 for BSD.
func sniffUniq(s sample) (reason string, ok bool) {
	width, unpadded := 0, len(s.text)
	for line := range s.lines() {
		digits, rest := cutNumber(bytes.TrimLeft(line, " "))
		if len(digits) == 0 || len(rest) == 0 || rest[0] != ' ' {
			return "", false
		}
		switch n := offset(line, rest); {
		case line[0] != ' ':
			unpadded = min(unpadded, n)
		case width != 0 && n != width:
			return "", false
		default:
			width = n
		}
	}
	return "because every line begins with a right-aligned count", width > 0 && unpadded >= width
}

func (in *collector) parseUniq(line []byte, r *row) (bool, *ReadError) {
	text := bytes.TrimLeft(line, " ")
	digits, key := cutNumber(text)
	if len(digits) == 0 || len(key) == 0 || key[0] != ' ' {
		return false, &ReadError{
			Column: offset(line, text) + 1, Problem: "want a count, a space and a key",
			Fix: "read whole lines as keys with --input-format keys",
		}
	}
	count, readErr := parseCount(digits, countColumn, "records")
	if readErr != nil {
		return false, readErr.at(line, digits)
	}
	if in.guessed && bytes.IndexByte(key, '\t') >= 0 {
		return false, &ReadError{Problem: "the line has several fields after the count", Fix: "give uniq -c only the keys"}
	}
	r.key, r.records = key[1:], count
	r.null = in.isNull(r.key)
	return true, nil
}
