package formats

import (
	"bytes"
	"slices"
	"time"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/stat/distuv"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// A saltedKey is a key of a routing table, with the use that an input makes of its chosen salts.
type saltedKey struct {
	key     []byte
	salts   []int
	records map[int64][]float64 // by minute, and then by position in salts
	uneven  bool
}

// StripSalts counts a record such as user-8831#7 as one of user-8831, if the table lists that key and 7 is one of its
// chosen salts on the topic. It changes Traffic and Newest, but not Profile.
//
// A table divides a key equally among its partitions. So keys with other suffixes, or with an uneven use of the chosen
// salts, stay keys of their own, and load the partitions that they really hash to.
func (in *Input) StripSalts(topic partition.Topic, table salting.Table) error {
	t := in.Traffic
	listed := map[string]*saltedKey{}
	for _, route := range table {
		key, err := route.Bytes()
		if err != nil {
			return err
		}
		if salts, err := salting.ChooseSalts(topic, key, route.Partitions); err == nil { // Other keys take no suffix.
			listed[topic.Encoding.Text(key)] = &saltedKey{key: key, salts: salts, records: map[int64][]float64{}}
		}
	}
	type variant struct {
		*saltedKey
		position int
	}
	variants := map[int]variant{} // by key index
	var totals traffic.Trace
	for i := range t.Keys.Len() {
		if !bytes.ContainsRune(t.Keys.Key(i), '#') {
			continue
		}
		text := topic.Encoding.Text(t.Keys.Key(i))
		bare, salt, isSalted := salting.Codec{}.Split([]byte(text))
		switch k := listed[string(bare)]; {
		case !isSalted || k == nil || listed[text] != nil:
		case slices.Contains(k.salts, salt):
			variants[i] = variant{k, slices.Index(k.salts, salt)}
			totals = append(totals, traffic.Row{Key: int32(i), Records: t.Keys.Records(i)})
		default:
			in.Missalted = partition.KeyName(string(bare))
		}
	}
	if totals == nil {
		return nil
	}
	// The totals would hide a producer that changes its salt only now and then, and single minutes can be too sparse.
	for _, rows := range []traffic.Trace{totals, t.Trace} {
		for _, row := range rows {
			if v, ok := variants[int(row.Key)]; ok {
				v.count(v.position, row)
			}
		}
		for _, k := range listed {
			k.uneven = k.uneven || k.favoursOneSalt()
			clear(k.records)
		}
	}

	counter := traffic.NewCounter()
	counter.Include(t.Keys.Sampling(), true)
	index, err := replaceKeys(t, counter, func(i int) (int, error) {
		key := t.Keys.Key(i)
		if v, ok := variants[i]; ok && v.uneven {
			in.Missalted = partition.KeyName(topic.Encoding.Text(v.key))
		} else if ok {
			key = v.key
		}
		return counter.PutFrom(key, t.Keys, i)
	})
	if err != nil {
		return err
	}
	for i, record := range in.Newest {
		in.Newest[i].Key = index[record.Key]
	}
	return nil
}

func (k *saltedKey) count(position int, row traffic.Row) {
	minute := row.Time / int64(time.Minute)
	if k.records[minute] == nil {
		k.records[minute] = make([]float64, len(k.salts))
	}
	k.records[minute][position] += float64(row.Records)
}

// favoursOneSalt reports whether some salt has more than its share of the records of some minute.
func (k *saltedKey) favoursOneSalt() bool {
	const (
		// Every salt is tested in every minute, so a higher level would reject producers that pick a salt at random.
		significance = 1e-7
		// Among millions of records, any excess is significant. A higher factor would hide more of a partition's load.
		tolerated = 1.02
	)
	for _, records := range k.records {
		even := distuv.Binomial{N: floats.Sum(records), P: 1 / float64(len(records))}
		if most := slices.Max(records); most > tolerated*even.Mean() && even.Survival(most-1) < significance {
			return true
		}
	}
	return false
}
