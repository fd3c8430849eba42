package spreadcmd

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strconv"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

type mapHeader struct {
	Schema      string   `json:"schema"`
	KeyEncoding string   `json:"keyEncoding"`
	Clients     []string `json:"clients"`
	Partitions  []int    `json:"partitions"`
}

// A keySource calls yield with the placements of each key, until yield returns false.
type keySource func(yield func([]keyPlacement) bool) error

// mapView shows the partition of each key. The keys are streamed, so the document can be encoded only
// once. Its notes are complete after that.
func mapView(m *mapper, source keySource) *document.Document {
	header := mapHeader{Schema: layout.Schema("map"), KeyEncoding: m.encoding.String(), Partitions: m.partitions}
	for _, c := range m.clients {
		header.Clients = append(header.Clients, c.Name)
	}
	d := &document.Document{Title: "Partition of each key"}
	d.Result = func(w io.Writer) error { return streamMapJSON(w, header, source, m.agreement) }
	keys := func(yield func([]keyPlacement) bool) error {
		err := source(yield)
		d.Notes = m.agreement()
		return err
	}
	t := d.Table("")
	t.Plain = m.placesOnce()
	if !t.Plain {
		first := partition.Topic{Client: m.clients[0], Partitions: m.partitions[0]}
		d.Legend = []document.Term{{Name: words.TopicName(first), Meaning: fmt.Sprintf("where %s puts the key among %s",
			reports.Partitioner(first.Client.Name), units.Plural(first.Partitions, first.Client.Unit))}}
	}
	t.Stream = func(add func(...document.Cell) bool) error {
		return keys(func(placements []keyPlacement) bool {
			row := document.Row{keyCell(placements[0].KeyText)}
			for _, p := range placements {
				column := p.Client + "/" + strconv.Itoa(p.Partitions)
				if p.Unit != "partition" {
					column += " (" + p.Unit + ")"
				}
				row = append(row, cell.Text(column, p.String()))
			}
			return add(row...)
		})
	}
	d.Rows = func(add func(...document.Cell) bool) error {
		return keys(func(placements []keyPlacement) (ok bool) {
			for _, p := range placements {
				ok = add(keyCell(p.KeyText), cell.Text("client", p.Client), cell.Count("partitions", p.Partitions),
					cell.Count("partition", p.Partition))
			}
			return ok
		})
	}
	return d
}

func keyCell(k partition.KeyText) document.Cell {
	key, err := k.Bytes()
	return document.Cell{Column: "key", Value: string(key)}.If(err == nil)
}

// streamMapJSON writes the header, the mappings with one placement per line, and the notes.
func streamMapJSON(w io.Writer, header mapHeader, keys keySource, notes func() []string) error {
	var failure error
	write := func(prefix string, v any, trim string) {
		data, err := document.MarshalJSON(v, "")
		if err == nil {
			_, err = fmt.Fprintf(w, "%s%s", prefix, bytes.TrimSuffix(data, []byte(trim)))
		}
		failure = cmp.Or(failure, err)
	}
	write("", header, "}\n")
	fmt.Fprint(w, `,"mappings":[`)
	separator := "\n  "
	err := keys(func(placements []keyPlacement) bool {
		for _, p := range placements {
			write(separator, p, "\n")
			separator = ",\n  "
		}
		return failure == nil
	})
	if err != nil {
		return err
	}
	write("\n],\"notes\":", nonNil(notes()), "\n")
	fmt.Fprintln(w, "}")
	return failure
}

// nonNil makes an empty list appear as [] instead of null in JSON.
func nonNil[T any](items []T) []T { return append([]T{}, items...) }
