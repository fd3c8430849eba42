package formats_test

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// keyList generates a random CSV of keys with counts, bytes and tenants.
func keyList(t *rapid.T, key *rapid.Generator[string]) string {
	var b strings.Builder
	b.WriteString("key,count,bytes,tenant\n")
	w := csv.NewWriter(&b)
	for range rapid.IntRange(1, 60).Draw(t, "rows") {
		text := key.Draw(t, "key")
		count := rapid.OneOf(rapid.Int64Range(0, 5), rapid.Int64Range(0, 1e12)).Draw(t, "count")
		tenant := rapid.SampledFrom([]string{"", "acme", "umbrella", "µ"}).Draw(t, "tenant")
		if rapid.IntRange(0, 30).Draw(t, "null") == 0 {
			w.Flush()
			fmt.Fprintf(&b, "\\N,%d,%d,%s\n", count, 3*count, tenant)
			continue
		}
		if err := w.Write([]string{text, fmt.Sprint(count), fmt.Sprint(3 * count), tenant}); err != nil {
			t.Fatal(err)
		}
	}
	w.Flush()
	return b.String()
}

// saved returns the profile's JSON file content.
func saved(t *rapid.T, p *profile.Profile) string {
	file, err := p.File(rapid.IntRange(0, 100).Draw(t, "top keys"))
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func readKeys(t *rapid.T, text string, e partition.KeyEncoding) *keytable.Table {
	in, err := formats.Load(strings.NewReader(text), "-", formats.Options{Stated: formats.Settings{Encoding: &e}})
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return in.Traffic.Keys
}

// results returns the spreads for each client as JSON.
func results(t *rapid.T, keys *keytable.Table, clients []*partition.Client, e partition.KeyEncoding, n int) []byte {
	var all []any
	var sweep []int
	for i := range 65 {
		sweep = append(sweep, n+i)
	}
	for _, c := range clients {
		for _, list := range [][]int{{n, 2 * n}, sweep} {
			topic := partition.Topic{Client: c, Encoding: e}
			balances, err := placement.Spreads(t.Context(), &traffic.Traffic{Keys: keys}, topic, list, placement.Options{})
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, balances[:2])
		}
	}
	text, err := json.MarshalIndent(all, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func churns(t *rapid.T, keys *keytable.Table, c *partition.Client, e partition.KeyEncoding, n int) []byte {
	m := partition.Topic{Client: c, Encoding: e}
	change := partition.Change{From: m.Resized(n), To: m.Resized(2*n + 1)}
	r, err := placement.Churn(t.Context(), &traffic.Traffic{Keys: keys}, change)
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	return text
}

var anyText = rapid.OneOf(rapid.StringMatching(`[a-e]{0,2}`), rapid.String(), rapid.Just("\xff\x80"),
	rapid.Just("null"), rapid.Just("a\r\nb"))

// A profile must give exactly the same results as its source, for every client and key encoding.
func TestProfileMatchesSource(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		e, key := partition.Raw, anyText
		if rapid.Bool().Draw(t, "int64") {
			e, key = partition.Int64, rapid.OneOf(rapid.StringMatching(`0?[1-9]`), rapid.StringMatching(`-?[1-9][0-9]{0,17}`))
		}
		list := keyList(t, key)
		in, err := formats.Load(strings.NewReader(list), "-", formats.Options{Stated: formats.Settings{Encoding: &partition.Raw}})
		if err != nil {
			t.Fatal(err)
		}
		file := saved(t, in.Profile)
		n := rapid.IntRange(1, 40).Draw(t, "partitions")
		subset := rapid.SliceOfN(rapid.SampledFrom(partition.Clients()), 1, 3).Draw(t, "clients")
		if got, want := results(t, readKeys(t, file, e), subset, e, n), results(t, readKeys(t, list, e), subset, e,
			n); !bytes.Equal(got, want) {
			t.Fatalf("spread differs:\n%s", cmp.Diff(string(want), string(got)))
		}
		texts, profiled := readKeys(t, list, e), readKeys(t, file, e)
		if got, want := churns(t, profiled, subset[0], e, n), churns(t, texts, subset[0], e, n); !bytes.Equal(got, want) {
			t.Fatalf("churn differs:\n%s", cmp.Diff(string(want), string(got)))
		}
	})
}
