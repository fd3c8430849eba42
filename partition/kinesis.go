package partition

import (
	"crypto/md5"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"math/bits"
	"slices"
	"sort"
)

// md5Hash is the Kinesis hash key: the MD5 sum as a 128-bit big-endian number.
var md5Hash = Hash{Name: "md5", Bits: 128, Sum: func(key []byte) Digest {
	return digestOf(md5.Sum(key))
}}

// evenRanges maps a hash key to one of n equal shards, as in a stream that was never resharded.
var evenRanges = Reduction{
	Name:    "even-ranges",
	Formula: "min(floor(u / floor(2^128/n)), n-1)",
	Reduce: func(d Digest, n int) int {
		if n == 1 {
			return 0 // A single shard spans 2^128 hashes, which would overflow below.
		}
		// Compute the shard width, floor(2^128/n), by long division.
		hi, r := bits.Div64(1, 0, uint64(n))
		lo, _ := bits.Div64(r, 0, uint64(n))
		// Because the width is rounded down, d·n / 2^128 may be one less than the correct shard.
		q := scale128(d, n)
		if !less128(d, mul128(hi, lo, q+1)) {
			q++
		}
		return int(min(q, uint64(n-1)))
	},
}

// scale128 returns floor(d·n / 2^128).
func scale128(d Digest, n int) uint64 {
	hiHi, hiLo := bits.Mul64(d.Hi, uint64(n))
	loHi, _ := bits.Mul64(d.Lo, uint64(n))
	_, carry := bits.Add64(hiLo, loHi, 0)
	return hiHi + carry
}

// mul128 returns (hi, lo)·q modulo 2^128.
func mul128(hi, lo, q uint64) Digest {
	h, l := bits.Mul64(lo, q)
	return Digest{Hi: hi*q + h, Lo: l}
}

func less128(a, b Digest) bool { return a.Hi < b.Hi || a.Hi == b.Hi && a.Lo < b.Lo }

func (d Digest) bigInt() *big.Int {
	n := new(big.Int).SetUint64(d.Hi)
	return n.Lsh(n, 64).Or(n, new(big.Int).SetUint64(d.Lo))
}

// streamRanges is the name of the reductions created by [KinesisShards].
const streamRanges = "stream-ranges"

// KinesisShards reads the JSON output of "aws kinesis list-shards" or "describe-stream". It
// returns a client that uses the stream's actual hash key ranges, and the number of open shards.
//
// Open shards are numbered from 0 in hash key order. They must cover 0 to 2^128-1 without gaps or
// overlaps.
func KinesisShards(r io.Reader) (*Client, int, error) {
	var list struct {
		Shards            []kinesisShard
		StreamDescription struct{ Shards []kinesisShard }
	}
	if err := json.NewDecoder(r).Decode(&list); err != nil {
		return nil, 0, fmt.Errorf("expected the JSON output of aws kinesis list-shards: %w", err)
	}
	starts, err := shardStarts(append(list.Shards, list.StreamDescription.Shards...))
	if err != nil {
		return nil, 0, err
	}
	kinesis := *byName["kinesis"]
	kinesis.Caveats = nil
	kinesis.Reduction = Reduction{
		Name:    streamRanges,
		Formula: "the open shard whose hash-key range holds u",
		Reduce: func(d Digest, _ int) int {
			return sort.Search(len(starts), func(i int) bool { return less128(d, starts[i]) }) - 1
		},
	}
	return &kinesis, len(starts), nil
}

type kinesisShard struct {
	ShardID      string `json:"ShardId"`
	HashKeyRange struct{ StartingHashKey, EndingHashKey string }

	SequenceNumberRange struct{ EndingSequenceNumber *string }
}

// shardStarts returns the sorted starting hash keys of the open shards.
func shardStarts(shards []kinesisShard) ([]Digest, error) {
	type span struct {
		id         string
		start, end *big.Int
	}
	var open []span
	for _, s := range shards {
		if s.SequenceNumberRange.EndingSequenceNumber != nil {
			continue
		}
		start, ok1 := new(big.Int).SetString(s.HashKeyRange.StartingHashKey, 10)
		end, ok2 := new(big.Int).SetString(s.HashKeyRange.EndingHashKey, 10)
		if !ok1 || !ok2 {
			return nil, fmt.Errorf("shard %q: hash-key range %q to %q is not two decimal numbers",
				s.ShardID, s.HashKeyRange.StartingHashKey, s.HashKeyRange.EndingHashKey)
		}
		open = append(open, span{s.ShardID, start, end})
	}
	if len(open) == 0 {
		return nil, errors.New("no open shard in the list")
	}
	slices.SortFunc(open, func(a, b span) int { return a.start.Cmp(b.start) })

	var starts []Digest
	next := new(big.Int) // where the next range must start
	one := big.NewInt(1)
	for _, s := range open {
		if s.start.Cmp(next) != 0 || s.end.Cmp(s.start) < 0 {
			return nil, fmt.Errorf("shard %q covers %v to %v, want a range that starts at %v: "+
				"the open shards must cover every hash key once (is the list complete?)", s.id, s.start, s.end, next)
		}
		low := new(big.Int).And(s.start, new(big.Int).SetUint64(1<<64-1))
		starts = append(starts, Digest{Hi: new(big.Int).Rsh(s.start, 64).Uint64(), Lo: low.Uint64()})
		next = new(big.Int).Add(s.end, one)
	}
	if all := new(big.Int).Lsh(one, 128); next.Cmp(all) != 0 {
		return nil, fmt.Errorf("the open shards end at %v, want 2^128-1: is the list complete?", new(big.Int).Sub(next, one))
	}
	return starts, nil
}
