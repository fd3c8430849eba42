package document_test

import (
	"os"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// The same document can be written in any format.
func Example() {
	var d document.Document
	d.Summarize("Partition %d has the most records.", 1)
	table := d.Table("")
	for partition, records := range []int64{1200, 45000} {
		table.Add(
			document.Cell{Column: "partition", Value: int64(partition), Unit: units.KindCount},
			document.Cell{Column: "records", Value: records, Unit: units.KindCount},
		)
	}
	if err := document.Encode(os.Stdout, document.Text, &d); err != nil {
		panic(err)
	}
	// Output:
	// Partition 1 has the most records.
	//
	// partition  records
	//         0    1,200
	//         1   45,000
}
