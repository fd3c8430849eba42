package formats

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"testing"
)

// benchmarkCSV returns key,count rows with Zipf-distributed 23-byte keys.
func benchmarkCSV(rows int, quoted bool) []byte {
	random := rand.New(rand.NewPCG(1, 2))
	zipf := rand.NewZipf(random, 1.05, 1, uint64(rows/10-1))
	var b bytes.Buffer
	b.WriteString("key,count\n")
	for range rows {
		key := zipf.Uint64()
		if quoted {
			fmt.Fprintf(&b, "\"user-%018d\",\"%d\"\r\n", key*7919, 1+random.IntN(100000))
		} else {
			fmt.Fprintf(&b, "user-%018d,%d\n", key*7919, 1+random.IntN(100000))
		}
	}
	return b.Bytes()
}

// readStandard is the baseline: encoding/csv and a map.
func readStandard(r io.Reader) (map[string]int64, error) {
	counts := map[string]int64{}
	c := csv.NewReader(r)
	c.ReuseRecord = true
	if _, err := c.Read(); err != nil {
		return nil, err
	}
	for {
		record, err := c.Read()
		if err == io.EOF {
			return counts, nil
		}
		if err != nil {
			return nil, err
		}
		n, err := strconv.ParseInt(record[1], 10, 64)
		if err != nil {
			return nil, err
		}
		counts[record[0]] += n
	}
}

func BenchmarkReadCSV(b *testing.B) {
	const rows = 1_000_000
	for _, input := range []struct {
		name string
		text []byte
	}{
		{"plain", benchmarkCSV(rows, false)},
		{"quoted", benchmarkCSV(rows, true)},
	} {
		b.Run(input.name+"/keyspread", func(b *testing.B) {
			b.SetBytes(int64(len(input.text)))
			b.ReportAllocs()
			for b.Loop() {
				if _, _, err := loadKeys(bytes.NewReader(input.text), "list.csv", Options{}); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(rows*float64(b.N)/b.Elapsed().Seconds()/1e6, "Mrows/s")
		})
		b.Run(input.name+"/standard", func(b *testing.B) {
			b.SetBytes(int64(len(input.text)))
			b.ReportAllocs()
			for b.Loop() {
				if _, err := readStandard(bytes.NewReader(input.text)); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(rows*float64(b.N)/b.Elapsed().Seconds()/1e6, "Mrows/s")
		})
	}
}
