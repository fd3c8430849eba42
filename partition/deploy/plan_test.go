package deploy_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/partition/deploy"
)

func TestPlanRoundTrip(t *testing.T) {
	plan, err := deploy.Load(strings.NewReader(fmt.Sprintf(planText, "java")))
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(plan)
	if err != nil {
		t.Fatal(err)
	}
	again, err := deploy.Load(bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(plan, again) {
		t.Errorf("%+v is read back as %+v", plan, again)
	}
	if len(plan.Salted) != 2 || *plan.Salted[1].Key != "bot-1" || plan.Salted[1].Salts != 3 || len(plan.Isolated.Keys) != 3 {
		t.Errorf("read %s", text)
	}
}

func TestPlanEncodings(t *testing.T) {
	plan := `{"schema":"keyspread/plan/v1","client":"java","keyEncoding":"int64","partitions":12,
		"isolated":{"keys":[{"key":"8831"}],"partitions":1}}`
	p, err := deploy.Load(strings.NewReader(plan))
	if err != nil {
		t.Fatal(err)
	}
	partitioner, err := p.Partitioner(deploy.Options{})
	if err != nil {
		t.Fatal(err)
	}
	tp := partitioner.ForTopic("t")
	if got := tp.Partition(&kgo.Record{Key: []byte{0, 0, 0, 0, 0, 0, 0x22, 0x7f}}, 12); got != 11 {
		t.Errorf("the long 8831 is on %d, want 11", got)
	}
	if got := tp.Partition(&kgo.Record{Key: []byte("8831")}, 12); got == 11 {
		t.Error("the string 8831 was isolated, want only the long")
	}
	hex := strings.Replace(plan, `{"key":"8831"}`, `{"key":"?","keyHex":"ff00"}`, 1)
	hex = strings.Replace(hex, `"int64"`, `"raw"`, 1)
	if p, err = deploy.Load(strings.NewReader(hex)); err != nil {
		t.Fatal(err)
	}
	if partitioner, err = p.Partitioner(deploy.Options{}); err != nil {
		t.Fatal(err)
	}
	if got := partitioner.ForTopic("t").Partition(&kgo.Record{Key: []byte{0xff, 0}}, 12); got != 11 {
		t.Errorf("the key ff00 is on %d, want 11", got)
	}
}

// TestPlanIsolatesInTurn checks that isolated keys are assigned in file order, even if they are
// also salted.
func TestPlanIsolatesInTurn(t *testing.T) {
	p, err := deploy.Load(strings.NewReader(`{"schema":"keyspread/plan/v1","client":"java","partitions":6,
		"salted":[{"key":"c","salts":2}],
		"isolated":{"keys":[{"key":"a"},{"key":"b"},{"key":"c"}],"partitions":2,"place":"round-robin"}}`))
	if err != nil {
		t.Fatal(err)
	}
	partitioner, err := p.Partitioner(deploy.Options{})
	if err != nil {
		t.Fatal(err)
	}
	tp := partitioner.ForTopic("t")
	for i, key := range []string{"a", "b", "c"} {
		if got := tp.Partition(&kgo.Record{Key: []byte(key)}, 6); got != 4+i%2 {
			t.Errorf("%s is on %d, want %d", key, got, 4+i%2)
		}
	}
}

func TestPlanErrors(t *testing.T) {
	for want, plan := range map[string]string{
		"plan: missing schema":                                         `{}`,
		`schema "keyspread/plan/v2" is an unsupported version`:         `{"schema":"keyspread/plan/v2"}`,
		`schema "keyspread/result/v1" is not a plan`:                   `{"schema":"keyspread/result/v1"}`,
		`unknown field "salt"`:                                         `{"schema":"keyspread/plan/v1","salt":[]}`,
		"plan: unexpected end of JSON input":                           `{"schema":`,
		"invalid character 'x' after top-level value":                  `{"schema":"keyspread/plan/v1"} x`,
		`plan: unknown client "jav"`:                                   planWith(`"client":"jav"`),
		"client flink is for Flink":                                    planWith(`"client":"flink"`),
		`plan: unknown key encoding "int"`:                             planWith(`"keyEncoding":"int"`),
		"partition count 0 is out of range":                            planWith(`"partitions":0`),
		"salted[0]: 0 salts: want 1 to 65536":                          planWith(`"salted":[{"key":"a"}]`),
		`salted[1]: key "a" is salted twice`:                           planWith(`"salted":[{"key":"a","salts":2},{"key":"a","salts":2}]`),
		`salted[0]: place "here": want hashed or placed`:               planWith(`"salted":[{"key":"a","salts":2,"place":"here"}]`),
		`salted[0]: choose "best": want random, round-robin or record`: planWith(`"salted":[{"key":"a","salts":2,"choose":"best"}]`),
		"salted[0]: the null key cannot be salted":                     planWith(`"salted":[{"salts":2}]`),
		`salted[0]: key "a" is not a valid int64`:                      planWith(`"keyEncoding":"int64","salted":[{"key":"a","salts":2}]`),
		`key "5" in encoding int64`:                                    planWith(`"keyEncoding":"int64","salted":[{"key":"5","salts":2}]`),
		`client kafka-go does not hash key "a"`:                        planWith(`"client":"kafka-go","salted":[{"key":"a","salts":2}]`),
		"isolated: the key list is empty":                              planWith(`"isolated":{"keys":[],"partitions":2}`),
		`isolated.keys[1]: key "a" is isolated twice`:                  planWith(`"isolated":{"keys":[{"key":"a"},{"key":"a"}],"partitions":2}`),
		"isolated: 12 of 12 partitions for hot keys leave none":        planWith(`"isolated":{"keys":[{"key":"a"}],"partitions":12}`),
		"isolated: 0 partitions for hot keys":                          planWith(`"isolated":{"keys":[{"key":"a"}]}`),
		`isolated: place "placed": want hashed or round-robin`:         planWith(`"isolated":{"keys":[{"key":"a"}],"partitions":2,"place":"placed"}`),
		`isolated.keys[0]: keyHex "f": encoding/hex: odd length hex`:   planWith(`"isolated":{"keys":[{"keyHex":"f"}],"partitions":2}`),
	} {
		if _, err := deploy.Load(strings.NewReader(plan)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\n\terror %v\n\twant  %s", plan, err, want)
		}
	}
}

// planWith returns a minimal plan with the given fields added or replaced.
func planWith(fields string) string {
	plan := `{"schema":"keyspread/plan/v1"`
	for _, usual := range []string{`"client":"java"`, `"partitions":12`} {
		if name, _, _ := strings.Cut(usual, ":"); !strings.Contains(fields, name+":") || name == `"partitions"` && !strings.HasPrefix(fields, name) {
			plan += "," + usual
		}
	}
	return plan + "," + fields + "}"
}

// FuzzLoad checks that every plan that loads can partition records.
func FuzzLoad(f *testing.F) {
	f.Add(fmt.Sprintf(planText, "java"))
	f.Add(fmt.Sprintf(planText, "librdkafka"))
	f.Add(planWith(`"twoChoices":{"seed":3},"salted":[{"key":"a","keyHex":"ff","salts":2,"choose":"record"}]`))
	f.Fuzz(func(t *testing.T, text string) {
		p, err := deploy.Load(strings.NewReader(text))
		if err != nil || p.Partitions > 1e6 { // two choices allocates a counter per partition
			return
		}
		partitioner, err := p.Partitioner(deploy.Options{OnError: func(_ string, err error) { t.Fatal(err) }})
		if err != nil {
			t.Fatal(err)
		}
		tp := partitioner.ForTopic("t")
		for _, s := range p.Salted {
			b, _ := s.Bytes()
			if got := tp.Partition(&kgo.Record{Key: b}, p.Partitions); got < -1 || got >= p.Partitions {
				t.Fatalf("key %q is on %d of %d", b, got, p.Partitions)
			}
		}
	})
}

// TestJump checks plans with consistent hashing, before and after adding a partition.
func TestJump(t *testing.T) {
	const name = "jump"
	c := client(t, name)
	plan, err := deploy.Load(strings.NewReader(fmt.Sprintf(`{"schema":"keyspread/plan/v1","client":%q,"partitions":12}`, name)))
	if err != nil {
		t.Fatal(err)
	}
	p, err := plan.Partitioner(deploy.Options{})
	if err != nil {
		t.Fatal(err)
	}
	topic := p.ForTopic("orders")
	for _, n := range []int{12, 13} {
		for i := range 200 {
			key := fmt.Appendf(nil, "user-%d", i)
			if got, want := topic.Partition(&kgo.Record{Key: key}, n), int(c.Place(key, n)); got != want {
				t.Fatalf("%s, %s among %d: partition %d, want %d", name, key, n, got, want)
			}
		}
	}
}
