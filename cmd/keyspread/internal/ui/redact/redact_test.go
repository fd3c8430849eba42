package redact_test

import (
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/redact"
	"github.com/keyspread/keyspread/partition"
)

type embedded struct{ Inner partition.Name }

type result struct {
	embedded
	Pointer, Shared *partition.Name
	List            []partition.Name
	Array           [1]partition.Name
	Map             map[string]partition.Name
	Any             any
	Text            partition.KeyText
	Null, Empty     partition.Name
	Loads           []int64
}

func TestCopyFindsEveryName(t *testing.T) {
	key := partition.KeyName("secret")
	original := &result{
		embedded: embedded{key}, Pointer: &key, Shared: &key, List: []partition.Name{key}, Array: [1]partition.Name{key},
		Map: map[string]partition.Name{"a": key}, Any: []any{&embedded{key}}, Text: partition.TextOf("secret"),
		Empty: partition.KeyName(""), Loads: []int64{7},
	}
	marshal := func(r *result) string {
		text, err := json.Marshal(r)
		assert.NilError(t, err)
		return string(text)
	}
	before := marshal(original)
	r := redact.New("test")
	want := strings.ReplaceAll(before, "secret", r.Name(key).Reveal())
	assert.Equal(t, marshal(redact.Copy(r, original)), want)
	assert.Equal(t, marshal(original), before)
}

func TestPseudonyms(t *testing.T) {
	pseudonym := func(secret string) string { return redact.New(secret).Name(partition.TenantName("acme")).Reveal() }
	assert.Assert(t, regexp.MustCompile(`^tenant-[0-9a-f]{16}$`).MatchString(pseudonym("a")))
	assert.Equal(t, pseudonym("a"), pseudonym("a"))
	assert.Assert(t, pseudonym("a") != pseudonym("b"))
	first, second := pseudonym(""), pseudonym("")
	assert.Assert(t, first != second)
}

func TestRedactedScenario(t *testing.T) {
	const text = `
name: names
workload: {duration: 1s, rate: 10/s, users: {count: 50}, tenants: {count: 5}, groups: {count: 2, name: secret},
  hot: [{key: secret, rate: 5/s}]}
consumers: {service: {rate: 100/s}}
strategies: [{dedicated: {tenants: [tenant-1], salted: {keys: [secret]}}}, {pinned: {table: [{key: secret, partitions: [0]}]}}]
noisyTenants: [tenant-1]
`
	s, err := scenario.Read(strings.NewReader(text), "names.yaml", scenario.Options{})
	assert.NilError(t, err)
	marshal := func(v any) string {
		text, err := json.Marshal(v)
		assert.NilError(t, err)
		return string(text)
	}
	r := redact.New("")
	pseudonyms := strings.NewReplacer(
		`"secret"`, strconv.Quote(r.Name(partition.KeyName("secret")).Reveal()),
		`"tenant-1"`, strconv.Quote(r.Name(partition.TenantName("tenant-1")).Reveal()))
	if got, want := marshal(redact.Copy(r, s)), pseudonyms.Replace(marshal(s)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The value is from: printf 'key\0alice' | openssl dgst -sha256 -hmac secret
func TestPseudonymIsHMAC(t *testing.T) {
	assert.Equal(t, redact.New("secret").Name(partition.KeyName("alice")).Reveal(), "key-c2adc15535e4a96b")
}
