package detect_test

import (
	"fmt"
	"testing"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/detect"
	"github.com/keyspread/keyspread/partition"
)

func TestExactFindsCountFromPartialSample(t *testing.T) {
	for _, name := range []string{"java", "librdkafka", "sarama"} {
		client, err := partition.Lookup(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, n := range []int{6, 37, 64, 74} {
			for _, covered := range []int{1, 2, n} {
				d := detect.New(nil, []partition.KeyEncoding{partition.Raw}, nil)
				for i := range 40 * n / covered {
					key := fmt.Sprint("user-", i)
					if p, _ := client.Place([]byte(key), n).Partition(); p < covered {
						d.Add(key, false, p)
					}
				}
				if got, ok := d.Exact(); !ok || got.Client != client || got.Partitions != n {
					t.Errorf("%s, %d of %d partitions: got %+v, %v", name, covered, n, got, ok)
				}
			}
		}
	}
}

func TestExactRejectsChance(t *testing.T) {
	largest := 40
	if testmode.Quick() {
		largest = 12
	}
	for keys := 1; keys <= largest; keys++ {
		d := detect.New(nil, nil, nil)
		for i := range keys {
			d.Add(fmt.Sprint(1000+i), false, i%6)
		}
		if got, ok := d.Exact(); ok {
			t.Errorf("%d round-robin keys: got %s on %d partitions", keys, got.Client.Name, got.Partitions)
		}
	}
}
