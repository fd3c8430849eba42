package bench

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/keyspread/keyspread/bench/scenario"
)

// WriteTrace writes the records of [Generate] as CSV that package ingest reads back, and returns their number.
//
// The columns are time,key[,tenant][,bytes][,topic],partition. Time is in seconds since the start of the run. A key
// is the text for the scenario's key encoding, and the null key is \N. The topic column appears only if the strategy
// uses several topics. Added partitions are used from the time of their creation.
func WriteTrace(ctx context.Context, w io.Writer, s *scenario.Scenario, v scenario.Variant,
	partitions int) (records int64, err error) {
	t, err := openTrial(ctx, s, v, partitions)
	if err != nil {
		return 0, err
	}
	layout := t.config.Layouts()[len(t.phases)-1]
	tenants, sizes, topics := t.stream.tenants != nil, s.HasSizes(), len(layout) > 1
	out := bufio.NewWriter(w)
	optional := func(present bool, field any) {
		if present {
			fmt.Fprint(out, field)
			out.WriteByte(',')
		}
	}
	out.WriteString("time,key,")
	optional(tenants, "tenant")
	optional(sizes, "bytes")
	optional(topics, "topic")
	out.WriteString("partition\n")
	resizes, phase := s.Resizes(t.stream.Duration()), 0
	err = t.generate(ctx, func(r *Record) error {
		for phase < len(resizes) && r.Time >= int64(resizes[phase].At) {
			phase++
		}
		key := `\N`
		if r.Key != nil {
			key = csvField(s.Encoding.Text(r.Key))
		}
		topic, partition := layout.At(int(r.Slots[phase]))
		fmt.Fprintf(out, "%d.%09d,%s,", r.Time/1e9, r.Time%1e9, key)
		optional(tenants, csvField(r.Tenant))
		optional(sizes, r.Bytes)
		optional(topics, csvField(cmp.Or(layout[topic].Name, "main")))
		records++
		_, err := fmt.Fprintln(out, partition) // A bufio.Writer repeats its first error.
		return err
	})
	if err != nil {
		return 0, err
	}
	return records, out.Flush()
}

// csvField quotes text if necessary. Unlike encoding/csv, it also quotes what could be read as null.
func csvField(text string) string {
	if text == "" || text == `\N` || strings.ContainsAny(text, ",\"\r\n") {
		return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
	}
	return text
}
