package ingest

import (
	"fmt"
	"io"
	"math"
	"time"

	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/bench/workload"
)

// ReadTrace reads one record per row for replay. It accepts the formats and times of
// [ReadProfile]. Rows that are out of order are sorted, with a warning. Invalid input, or a row
// without a time, causes a [*ReadError].
func ReadTrace(r io.Reader, name string, o Options) (*workload.Trace, Summary, error) {
	timeline, err := profile.NewTimeline(o.Bucket)
	if err != nil {
		return nil, Summary{}, err
	}
	src := newSource(r, name, bufferSize)
	in, f, err := begin(src, name, o, nil)
	if err != nil {
		return nil, Summary{}, err
	}
	if f.loadsOnly {
		return nil, in.summary(), noKeys(src.name, in.summary())
	}
	in.profile, in.trace = &profile.Profile{Timeline: timeline}, workload.NewTraceBuilder()
	if err := in.run(src, f); err != nil {
		return nil, in.summary(), err
	}
	t := in.trace
	if in.sum.Rows == 0 {
		return nil, in.summary(), &ReadError{Name: src.name, Problem: "no records with a time", Fix: traceFix}
	}
	if t.Late > 0 {
		in.warn("out-of-order rows that were sorted: %d", t.Late)
	}
	trace, err := t.Build(in.sum.HasTenant, in.sum.HasBytes)
	if err != nil {
		return nil, in.summary(), &ReadError{Name: src.name, Problem: err.Error(), Fix: "replay a part of it"}
	}
	in.sum.Keys = trace.Keys().Len()
	in.sum.Observed = in.observed(trace.Keys(), int64(trace.Len()))
	in.addWarnings()
	return trace, in.summary(), nil
}

const traceFix = "a trace has the columns time,key[,tenant][,bytes]; name them in a header or with --columns"

func (in *collector) addToTrace(key []byte, r *row) *ReadError {
	const maxSecond = math.MaxInt64/int64(time.Second) - 1
	switch {
	case !r.at.known:
		return &ReadError{Problem: "no time", Fix: traceFix}
	case r.at.second > maxSecond || r.at.second < -maxSecond:
		return &ReadError{Problem: "the time is not between 1678 and 2262"}
	case r.records != 1:
		return &ReadError{
			Problem: fmt.Sprintf("%d records in one row", r.records),
			Fix:     "a trace has one row for each record: remove the count column, or repeat the row",
		}
	}
	i, err := in.trace.Add(r.at.second*int64(time.Second)+int64(r.at.nano), key, string(r.tenant), r.bytes)
	if err != nil {
		return &ReadError{Problem: err.Error(), Err: err}
	}
	in.sum.Rows++
	in.sum.HasNull = in.sum.HasNull || key == nil
	if r.observed > 0 {
		in.notePartition(i, r)
	}
	return nil
}
