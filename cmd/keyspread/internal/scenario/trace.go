package scenario

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/keyspread/keyspread/bench"
)

// WriteTrace writes the records of [bench.Generate] as CSV that package formats reads back, and returns their number.
//
// The columns are time,key[,tenant][,bytes][,topic],partition. Time is in seconds since the start of the run. A key
// is the text for the scenario's key encoding, and the null key is \N. The topic column appears only if the strategy
// uses several topics. Added partitions are used from the time of their creation.
func (c Case) WriteTrace(ctx context.Context, w io.Writer) (records int64, err error) {
	config, err := bench.SetupOf(c.Experiment)
	if err != nil {
		return 0, c.Explain(err)
	}
	layout := config.Layouts[len(config.Resizes)]
	tenants, sizes, topics := c.Traffic.HasTenants(), c.Traffic.HasSizes(), len(layout) > 1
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
	resizes, phase := config.Resizes, 0
	err = bench.Generate(ctx, c.Experiment, func(r *bench.Record) error {
		for phase < len(resizes) && r.Time >= resizes[phase].At {
			phase++
		}
		key := `\N`
		if r.Key != nil {
			key = csvField(c.Topic.Encoding.Text(r.Key))
		}
		topic, partition := layout.At(int(r.Slots[phase]))
		fmt.Fprintf(out, "%d.%09d,%s,", r.Time/1e9, r.Time%1e9, key)
		optional(tenants, csvField(r.Tenant.Reveal()))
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
