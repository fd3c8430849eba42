package deploy_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

const (
	tableField = `"table":[{"key":"bot","partitions":[2,5,9]},{"key":"vip","partitions":[0,7]},` +
		`{"key":"Zürich","partitions":[9]},{"key":"","partitions":[4]},` +
		`{"key":"?","keyHex":"FF00","partitions":[3]}]`
	isolatedField = `"isolated":[{"key":"vip","partitions":[0]},{"key":"bot","partitions":[11]},{"key":"Zürich","partitions":[5]}]`
	// Earlier plans gave these keys the last partitions.
	earlierIsolatedField = `"isolated":{"keys":[{"key":"vip"},{"key":"bot"}],"partitions":2}`
	overflowField        = `"overflow":{"keyRate":10,"partitionRate":200,"decaySeconds":1.5}`
	defaultQuotaFields   = `"otherTenants":{"rate":1e-6,"burst":1},"quotaBy":"records"`
	listingAdvice        = `"plans":[{"choice":"threads","keeps":"quota","feasible":true,"quotas":{"tenants":[{"tenant":"a"}]}}]`
	int64Fields          = `"keyEncoding":"int64","table":[{"key":"8831","keyHex":"000000000000227f","partitions":[10,11]}]`
)

// planWith returns a plan for Java and 12 partitions, with the given fields added or replaced.
func planWith(fields string) string {
	plan := map[string]any{"schema": deploy.Schema, "client": "java", "partitions": 12}
	decoder := json.NewDecoder(strings.NewReader("{" + fields + "}"))
	decoder.UseNumber()
	if err := decoder.Decode(&plan); err != nil {
		panic(err)
	}
	text, _ := json.Marshal(plan)
	return string(text)
}

// advice returns the fields with which "keyspread plan" explains a choice.
func advice(choice string) string {
	return fmt.Sprintf(`"plans":[{"choice":%q,"feasible":true}],"aFutureField":[{"a":1}]`, choice)
}

// inUTF16 returns text as Windows PowerShell redirects it.
func inUTF16(text string) string {
	wide, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune("\ufeff"+text)))
	return string(wide)
}

func TestPlanInUTF16(t *testing.T) {
	want, err := deploy.Load(strings.NewReader(planWith(tableField)))
	assert.NilError(t, err)
	got, err := deploy.Load(strings.NewReader(inUTF16(planWith(tableField))))
	assert.NilError(t, err)
	assert.Equal(t, fmt.Sprint(json.Marshal(got)), fmt.Sprint(json.Marshal(want)))
}

// Both Go and Java must accept these plans.
var validPlans = []string{
	planWith(`"table":[],"isolated":null,"topic":null`),
	planWith(tableField),
	planWith(isolatedField),
	planWith(overflowField),
	planWith(int64Fields),
	"\ufeff" + planWith(tableField),
	inUTF16(planWith(tableField)),
	planWith(`"keyEncoding":"protobuf:7:shop.Order"`),
	planWith(`"Overflow":{"keyrate":1e3,"decaySeconds":1}`),
	planWith(advice("threads")),
	planWith(advice("quota") + "," + defaultQuotaFields),
	planWith(listingAdvice + `,"tenants":{"a":{"rate":3.89,"burst":1}},` + defaultQuotaFields),
	planWith(advice("salted") + "," + tableField),
	planWith(`"overflow":{"keyRate":1,"decaySeconds":1,"producers":3}`),
	planWith(`"table":[{"key":"a","partitions":[1,2],"saltedKeys":["a#0","a#4"]}]`),
}

// Go must accept these earlier plans. Java and Python must reject them, with a message that matches the pattern.
var goOnlyPlans = map[string]string{
	planWith(advice("isolated") + "," + earlierIsolatedField):                `isolated: this earlier form .* new plan`,
	planWith(`"isolated":{"keys":[{"key":"a"}],"partitions":1}`):             `isolated: this earlier form .* new plan`,
	planWith(`"keyEncoding":"int64","table":[{"key":"5","partitions":[1]}]`): `key .5. needs keyHex`,
	planWith(`"salted":[{"key":"a","salts":2}]`):                             `salted: only the Go package`,
	planWith(advice("split") + `,"salted":[{"key":"a","salts":2}]`):          `salted: only the Go package`,
	planWith(advice("today") + `,"twoChoices":{}`):                           `twoChoices: only the Go package`,
	planWith(`"earlier":{"twoChoices":{"seed":1}}`):                          `earlier: only the Go package`,
}

// Both Go and Java must reject these plans, with a message that matches the pattern.
var invalidPlans = map[string]string{
	``:                                     `unexpected end|schema ""`,
	`[]`:                                   `cannot unmarshal array|want an object`,
	`{}`:                                   `schema.*want "keyspread/plan/v1"`,
	`{"schema":`:                           `unexpected end|not valid JSON at line 1 column 11`,
	`{schema:"keyspread/plan/v1"}`:         `invalid character|not valid JSON`,
	planWith(``) + ` x`:                    `invalid character|not valid JSON`,
	`{"schema":"keyspread/plan/v2"}`:       `schema "keyspread/plan/v2" is`,
	`{"schema":"keyspread/result/v1"}`:     `schema "keyspread/result/v1" is not`,
	planWith(`"tabel":[]`):                 `unknown field "tabel"`,
	planWith(`"topic":1`):                  `topic`,
	planWith(`"client":"jav"`):             `client "jav"`,
	planWith(`"client":"flink"`):           `client "flink"`,
	planWith(`"keyEncoding":"int"`):        `unknown key encoding "int"`,
	planWith(`"partitions":0`):             `partition count 0 is out of range`,
	planWith(`"partitions":"12"`):          `partitions`,
	planWith(`"partitions":12.5`):          `partitions`,
	planWith(`"partitions":4294967308`):    `4294967308`,
	planWith(`"tenants":{"t":{"rate":1}}`): `tenant`,

	strings.ReplaceAll(planWith(tableField), "ü", "\xfc"): `the file is not UTF-8`,

	planWith(advice("pinned") + `,"inventedNames":true,` + tableField): `are generated ones`,

	`{"schema":"keyspread/plan/v1","plans":[{"feasible":false}]}`: `no plan is feasible`,
	`{"schema":"keyspread/plan/v1","plans":[{"feasible":true}]}`:  `keys are redacted`,
	planWith(advice("pinned") + `,"tabel":[]`):                    `the choice is pinned, but the file has no table`,
	planWith(advice("overflow") + `,"overflow":{"rate":1}`):       `unknown field "rate"`,

	planWith(advice("quota") + `,"otherTenant":{}`):                `has no otherTenants`,
	planWith(listingAdvice + `,"tenant":{},` + defaultQuotaFields): `has no tenants`,
	planWith(`"otherTenants":{"rat":1,"burst":1}`):                 `unknown field "rat"`,
	planWith(`"otherTenants":{"burst":1}`):                         `otherTenants: quota of 0`,
	planWith(`"otherTenants":{"rate":1,"burst":1}`):                `quotaBy is ""`,

	planWith(tableField + "," + isolatedField):    `cannot be combined`,
	planWith(tableField + "," + overflowField):    `cannot be combined`,
	planWith(isolatedField + "," + overflowField): `cannot be combined`,

	planWith(`"table":{}`):                                 `table`,
	planWith(`"table":[{"key":"a"}]`):                      `table\[0\]: the partition list is empty`,
	planWith(`"table":[{"key":"a","partition":1}]`):        `unknown field "partition"`,
	planWith(`"table":[{"key":1,"partitions":[1]}]`):       `table.*key`,
	planWith(`"table":[{"key":"a","partitions":[12]}]`):    `table\[0\]: partition 12 is out of range`,
	planWith(`"table":[{"key":"a","partitions":[-1]}]`):    `table\[0\]: partition -1 is out of range`,
	planWith(`"table":[{"key":null,"partitions":[1]}]`):    `table\[0\]: the null key`,
	planWith(`"table":[{"keyHex":"f","partitions":[1]}]`):  `table\[0\]: keyHex "f"`,
	planWith(`"table":[{"keyHex":"-1","partitions":[1]}]`): `table\[0\]: keyHex "-1"`,

	planWith(`"isolated":[]`):                                                          `isolated: the key list is empty`,
	planWith(`"isolated":[{"key":"a","partitions":[]}]`):                               `isolated\[0\]: the partition list is empty`,
	planWith(`"isolated":[{"key":"a","partitions":[12]}]`):                             `isolated\[0\]: partition 12 is out of range`,
	planWith(`"isolated":[{"key":"a","partitions":[1,2]}]`):                            `isolated\[0\]: the key has 2 partitions`,
	planWith(`"partitions":1,"isolated":[{"key":"a","partitions":[0]}]`):               `leave none of 1`,
	planWith(`"isolated":[{"key":"a","place":2}]`):                                     `unknown field "place"`,
	planWith(`"isolated":[{"key":"a","partitions":[1]},{"key":"b","partitions":[1]}]`): `isolated\[1\]: partition 1 already`,
	planWith(`"isolated":[{"key":"a","partitions":[1]},{"key":"a","partitions":[2]}]`): `isolated\[1\]: key .* twice`,

	planWith(`"overflow":{}`):                                                `overflow: key rate 0`,
	planWith(`"overflow":{"keyRate":1e16,"decaySeconds":1}`):                 `overflow: key rate 1`,
	planWith(`"overflow":{"keyRate":1}`):                                     `overflow: decay 0`,
	planWith(`"overflow":{"keyRate":1,"decaySeconds":1e300}`):                `from a millisecond to a year`,
	planWith(`"overflow":{"keyRate":1,"decaySeconds":1,"partitionRate":-1}`): `overflow: partition rate -1`,
	planWith(`"overflow":{"keyRate":1,"decaySeconds":1,"byBytes":"true"}`):   `overflow.byBytes`,
}

func TestValidPlans(t *testing.T) {
	for _, text := range slices.AppendSeq(slices.Clone(validPlans), maps.Keys(goOnlyPlans)) {
		plan, err := deploy.Load(strings.NewReader(text))
		assert.NilError(t, err, text)
		saved, err := json.Marshal(plan)
		assert.NilError(t, err)
		again, err := deploy.Load(bytes.NewReader(saved))
		assert.NilError(t, err)
		savedAgain, err := json.Marshal(again)
		assert.NilError(t, err)
		assert.Equal(t, string(savedAgain), string(saved))
	}
}

func TestInvalidPlans(t *testing.T) {
	for text, want := range invalidPlans {
		_, err := deploy.Load(strings.NewReader(text))
		assert.Check(t, cmp.Regexp(want, fmt.Sprint(err)), text)
		assert.Check(t, err != nil, text)
	}
	_, err := deploy.Load(strings.NewReader(planWith(`"client":"kafka-go",` + tableField)))
	assert.ErrorContains(t, err, `client kafka-go does not hash key "bot"`)

	var built deploy.Plan // Load would encode the key.
	assert.NilError(t, json.Unmarshal([]byte(planWith(`"keyEncoding":"int64","table":[{"key":"5","partitions":[1]}]`)), &built))
	assert.ErrorContains(t, built.Check(), `key "5" needs keyHex`)
}

func TestKeysAreMatchedAsSerialised(t *testing.T) {
	for _, c := range []struct{ encoding, text, serialised string }{
		{"raw", "Zürich", "Zürich"},
		{"raw", "\uFFFD", "\xff"},
		{"int64", "8831", "\x00\x00\x00\x00\x00\x00\x22\x7f"},
		{"json", "bot", `"bot"`},
		{"hex", "00ff", "\x00\xff"},
		{"avro-string:7", "bot", "\x00\x00\x00\x00\x07\x06bot"},
	} {
		encoding, err := partition.ParseKeyEncoding(c.encoding)
		assert.NilError(t, err)
		key := deploy.KeyOf([]byte(c.serialised), encoding)
		assert.Equal(t, *key.Key, c.text)
		listed, err := json.Marshal(deploy.IsolatedKeys{{KeyText: key, Partitions: []int{11}}})
		assert.NilError(t, err)
		plan := planWith(fmt.Sprintf(`"keyEncoding":%q,"isolated":%s`, c.encoding, listed))
		topic := ordersOf(t, plan, deploy.Options{})
		assert.Equal(t, topic.Partition(&kgo.Record{Key: []byte(c.serialised)}, 12), 11, c)
		assert.Equal(t, topic.Partition(&kgo.Record{Key: []byte(c.text)}, 12) == 11, c.text == c.serialised, c)
	}
}

// crowdedField isolates all partitions but 10 and 11, so that many keys need a suffix of two digits.
func crowdedField() string {
	var routes []string
	for p := range 10 {
		routes = append(routes, fmt.Sprintf(`{"key":"user-%d","partitions":[%[1]d]}`, p))
	}
	return `"isolated":[` + strings.Join(routes, ",") + "]"
}

// FuzzLoad checks that every plan that loads can partition records.
func FuzzLoad(f *testing.F) {
	for _, text := range validPlans {
		f.Add(text)
	}
	f.Add(tenantPlan)
	f.Fuzz(func(t *testing.T, text string) {
		p, err := deploy.Load(strings.NewReader(text))
		if err != nil || p.Partitions > 1e5 { // Overflow allocates counters per partition.
			return
		}
		topic := partitionerOf(t, text, deploy.Options{
			Seed: 1, Logger: discard, Tenant: func(*kgo.Record) string { return "acme" },
		}).ForTopic(p.Topic)
		for _, n := range []int{p.Partitions, 1} {
			for _, key := range [][]byte{nil, {}, []byte("bot")} {
				got := topic.Partition(&kgo.Record{Key: key}, n)
				assert.Assert(t, got >= -1 && got < n, "key %q is on %d of %d", key, got, n)
			}
		}
	})
}
