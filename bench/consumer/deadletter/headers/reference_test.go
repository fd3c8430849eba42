package headers_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
)

var huge = strings.Repeat("x", 1<<20)

func TestReferenceIsSmall(t *testing.T) {
	l := ownLetter
	l.Error, l.DedupKey = huge, []byte(huge)
	for keyBytes, wantKeyBytes := range map[int]int{1024: 1024, 1025: 0} {
		r := &kgo.Record{Topic: "orders", Key: []byte(huge[:keyBytes]), Value: []byte(huge)}
		for _, key := range []string{"trace", "keyspread.replay.id", "keyspread.replay.timestamp", "keyspread.dlt.error"} {
			r.Headers = append(r.Headers, header(key, huge))
		}
		letter := headers.Reference("orders-dlt", r, l)
		assert.Equal(t, len(letter.Key), wantKeyBytes)
		assert.Assert(t, letter.Value == nil)
		size := 0
		for _, h := range letter.Headers {
			size += len(h.Key) + len(h.Value)
		}
		assert.Assert(t, size < 2000, size)
		assert.Assert(t, must(headers.Parse(letter)).RefersTo(r))
	}
}

// The captured letters have every history of failures and replays.
func TestReferenceSaysWhatACopySays(t *testing.T) {
	records := capturedLetters()
	records["new"] = &kgo.Record{Timestamp: produced, Headers: userHeaders}
	records["no timestamp"] = &kgo.Record{Timestamp: time.UnixMilli(-1)}
	records["replay of unknown age"] = headers.Replay(replayed, new(kgo.Record), headers.Letter{})
	for name, r := range records {
		t.Run(name, func(t *testing.T) {
			r.Topic, r.Partition, r.Offset = "orders", 2, 7
			full := headers.DeadLetter("orders-dlt", r, ownLetter)
			want := must(headers.Parse(full))
			wantReplay := headers.Replay("next", full, want)

			letter := headers.Reference("orders-dlt", r, ownLetter)
			got := must(headers.Parse(letter))
			want.Reference = got.Reference
			assert.DeepEqual(t, got, want)
			assert.DeepEqual(t, headers.Replay("next", r, got).Headers, wantReplay.Headers)
			assert.Assert(t, cmp.Panics(func() { headers.Replay("next", letter, got) }))
		})
	}
}

func TestRefersTo(t *testing.T) {
	records := []*kgo.Record{
		{Topic: "a"}, {Topic: "b"}, {Topic: "a", Partition: 1}, {Topic: "a", Offset: 1},
		{Topic: "a", Key: []byte{}}, {Topic: "a", Value: []byte{}},
		{Topic: "a", Key: []byte("k")}, {Topic: "a", Value: []byte("k")}, {Topic: "a", Value: []byte("v")},
		{Topic: "a", Key: []byte("kk"), Value: []byte("v")}, {Topic: "a", Key: []byte("k"), Value: []byte("kv")},
	}
	for i, r := range records {
		l := must(headers.Parse(headers.Reference("dlt", r, ownLetter)))
		for j, other := range records {
			assert.Check(t, l.RefersTo(other) == (i == j), "records %d and %d", i, j)
		}
	}
}

// The checksum comes from hashlib of Python.
func TestChecksumFormat(t *testing.T) {
	l := must(headers.Parse(headers.Reference("dlt", &kgo.Record{Topic: "a", Key: []byte("k")}, ownLetter)))
	assert.Equal(t, l.Reference, "c573b335e0850f531bb735fba41124b8ba74838c26bb39585c7a44c7543a91dc")
}

func TestTombstoneIsNoReference(t *testing.T) {
	earlier := headers.Reference("dlt", &kgo.Record{Topic: "orders"}, ownLetter)
	l := must(headers.Parse(earlier))
	letters := map[string]*kgo.Record{
		"plain":          headers.DeadLetter("dlt", &kgo.Record{Topic: "orders"}, l),
		"copied headers": headers.DeadLetter("dlt", &kgo.Record{Topic: "orders", Headers: earlier.Headers}, l),
	}
	for _, name := range []string{"spring", "retry", "connect"} {
		letters[name] = &kgo.Record{Headers: slices.Concat(earlier.Headers, capturedLetters()[name].Headers)}
	}
	for name, r := range letters {
		assert.Equal(t, must(headers.Parse(r)).Reference, "", name)
	}
}
