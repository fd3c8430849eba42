package ingest

// A lineParser parses a line into r, whose count is preset to 1. It returns false for a valid line
// that is not a record. The caller adds the name and line number to an error.
type lineParser func(line []byte, r *row) (ok bool, readErr *ReadError)

// readRows reads a format with one record per line.
func readRows(src *source, in *collector, parse lineParser) error {
	var r row
	return forEachLine(src, in, func(line []byte) *ReadError {
		r = row{records: 1}
		ok, readErr := parse(line, &r)
		if ok && readErr == nil {
			if readErr = in.add(r).at(line, r.key); readErr != nil {
				readErr.Text = quote(r.key)
			}
		}
		return readErr
	})
}

// offset returns the position of part in line. Part must be a subslice with unrestricted capacity.
func offset(line, part []byte) int { return min(cap(line)-cap(part), len(line)) }

// cutNumber splits line after its leading digits.
func cutNumber(line []byte) (digits, rest []byte) {
	n := 0
	for n < len(line) && line[n]-'0' <= 9 {
		n++
	}
	return line[:n], line[n:]
}
