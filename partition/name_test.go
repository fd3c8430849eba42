package partition_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition"
)

func TestNameIsNotPrinted(t *testing.T) {
	key, tenant := partition.KeyName("secret"), partition.TenantName("secret")
	text := fmt.Sprintf("%v %s %q %+v", key, tenant, key, struct{ Key partition.Name }{key})
	assert.Equal(t, text, `<key> <tenant> "<key>" {Key:<key>}`)
	assert.Equal(t, key.Reveal(), "secret")
}

func TestNameJSON(t *testing.T) {
	names := []partition.Name{
		{}, partition.KeyName(""), partition.KeyName("ATL"), partition.KeyName("\xc3\x28"), partition.TenantName(""),
	}
	text, err := json.Marshal(names)
	assert.NilError(t, err)
	assert.Equal(t, string(text), `[null,"","ATL",{"hex":"c328"},null]`)
}

func TestNameSurvivesJSON(t *testing.T) {
	for _, want := range []partition.Name{{}, partition.KeyName(""), partition.KeyName("a"), partition.KeyName("\xc3(")} {
		text, err := json.Marshal(want)
		assert.NilError(t, err)
		var got partition.Name
		assert.NilError(t, json.Unmarshal(text, &got))
		assert.Assert(t, got == want, string(text))
	}
}

func TestNamesKeepTheirKind(t *testing.T) {
	for kind, named := range map[string]func(string) partition.Name{
		"key": partition.KeyName, "tenant": partition.TenantName, "member": partition.MemberName,
	} {
		name := named("a")
		assert.NilError(t, name.UnmarshalText([]byte("b")))
		assert.Equal(t, name.Kind(), kind)
		assert.Check(t, name.Equal(named("b")) && !name.Equal(named("a")), kind)
		assert.Equal(t, named("").IsZero(), kind != "key")
	}
}
