package ingest

import (
	"fmt"
	"io"
	"math"
)

const partitionColumn = "partition"

// A Sample is one observed record: its key and the partition it was read from.
type Sample struct {
	Key       string // before key encoding
	Null      bool   // the key is null, and its text is ignored
	Partition int
}

// Samples calls use with the key and partition of each record. It accepts the formats of [Read]
// that have partitions, and key,partition without a header. It ignores the key encoding.
//
// Rows without a partition are skipped with a warning. Invalid input causes a [*ReadError]. An
// error from use stops reading and is returned.
func Samples(r io.Reader, name string, o Options, use func(Sample) error) (Summary, error) {
	src := newSource(r, name, bufferSize)
	in, f, err := begin(src, name, o, use)
	if err != nil {
		return Summary{}, err
	}
	if !f.samples {
		return in.summary(), &ReadError{
			Name: src.name, Problem: "no key,partition pairs",
			Fix: fmt.Sprintf("it has %s; pass lines such as user-7,3 or the output of kcat -f '%%p %%k\\n'", in.layout),
		}
	}
	if err := in.run(src, f); err != nil {
		return in.summary(), err
	}
	in.addWarnings()
	if in.sum.Rows == 0 {
		return in.summary(), &ReadError{Name: src.name, Problem: "no key,partition pairs", Fix: "pass lines such as user-7,3"}
	}
	return in.summary(), nil
}

func parsePartition(text []byte) (int, *ReadError) {
	n, ok := parseUint(text)
	if !ok || n >= math.MaxInt32 {
		return 0, &ReadError{Field: partitionColumn, Text: quote(text), Problem: "not a partition", Fix: "want a non-negative integer"}
	}
	return int(n), nil
}
