package ingest

import (
	"fmt"
	"io"
	"math"
)

// partitionColumn is the name of the column that says where a record was read.
const partitionColumn = "partition"

// A Sample is one observed record: its key and the partition it was read from.
type Sample struct {
	Key       string // text
	Null      bool   // the null key, whatever the text
	Partition int
}

// Samples reads observed key,partition pairs to the end and calls use for each:
// the lines and JSON that kcat, rpk and kafka-console-consumer print, Parquet with
// columns of these names, and CSV and TSV with columns named key and partition in
// any order and among others, or key,partition without a header. Since there must
// be partitions, `3 user-7` is taken for kcat's partition and key here.
//
// Null keys are spelled as in [Read]; the key encoding does not matter. A row
// without a partition, as keyspread map writes it where a client does not decide,
// is passed over and counted in the Summary's warnings. What cannot be read gives a
// [*ReadError]; an error of use ends the reading and is returned.
func Samples(r io.Reader, name string, o Options, use func(Sample) error) (Summary, error) {
	src := newSource(r, name, bufferSize)
	in, f, err := begin(src, name, o, use)
	if err != nil {
		return Summary{}, err
	}
	if !f.samples {
		return in.summary(), &ReadError{
			Name: src.name, Problem: "no key,partition pairs",
			Fix: fmt.Sprintf("it has %s, which do not say which key is in which partition: give lines such as user-7,3, or what kcat -f '%%p %%k\\n' prints", in.layout),
		}
	}
	if err := in.run(src, f); err != nil {
		return in.summary(), err
	}
	in.doubts()
	if in.sum.Rows == 0 {
		return in.summary(), &ReadError{Name: src.name, Problem: "no key,partition pairs", Fix: "give lines such as user-7,3"}
	}
	return in.summary(), nil
}

// parsePartition parses the number of a partition. The error does not say where.
func parsePartition(text []byte) (int, *ReadError) {
	n, ok := parseWhole(text)
	if !ok || n >= math.MaxInt32 {
		return 0, &ReadError{Field: partitionColumn, Text: quote(text), Problem: "not a partition", Fix: "want a whole number from 0"}
	}
	return int(n), nil
}
