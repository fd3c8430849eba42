package profile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

func savedProfile(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile("../../../testdata/frozen/51b57908/" + name + ".json")
	assert.NilError(t, err)
	return text
}

// A field that the table lacks could be edited unnoticed.
func TestChecksumCoversEveryField(t *testing.T) {
	marshaler := reflect.TypeFor[json.Marshaler]()
	objects := map[string]bool{}
	var visit func(path string, typ reflect.Type)
	visit = func(path string, typ reflect.Type) {
		for typ.Kind() == reflect.Pointer || typ.Kind() == reflect.Slice {
			typ = typ.Elem()
		}
		if typ.Kind() != reflect.Struct || typ.Implements(marshaler) {
			return
		}
		objects[path] = true
		for _, field := range reflect.VisibleFields(typ) {
			tag, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			if name := cmp.Or(tag, field.Name); field.IsExported() && !field.Anonymous && tag != "-" {
				assert.Check(t, slices.Contains(strings.Fields(summedMembers[path]), name), "add %s to summedMembers[%q]", name, path)
				visit(path+"."+name, field.Type)
			}
		}
	}
	visit("", reflect.TypeFor[File]())
	assert.Assert(t, objects[".sources.scan.findings"])
}

// Each type stands for a later File, whose fields have other names and another order. One of them is new.
func TestChecksumIgnoresGoTypes(t *testing.T) {
	type laterTail struct {
		Largest int64 `json:"recordsMax"`
		Median  int64 `json:"median"`
		Size    int64 `json:"bytes"`
		Count   int64 `json:"records"`
		Keys    int   `json:"keys"`
	}
	var later struct {
		Rest  laterTail `json:"tail"`
		Added string    `json:"added"`
		File
	}
	assert.NilError(t, json.Unmarshal(savedProfile(t, "profile-sampled"), &later))
	text, err := json.Marshal(later)
	assert.NilError(t, err)
	assert.Assert(t, bytes.HasPrefix(text, []byte(`{"tail":{"recordsMax":0,"median":0,"bytes":564,`)))
	sum, err := checksumOf(text, later.Block)
	assert.NilError(t, err)
	assert.Equal(t, sum, later.Checksum)
}

// The release that has saved these files must be able to read what we save.
func TestWritingGivesTheSavedChecksum(t *testing.T) {
	for _, name := range []string{"profile", "profile-scan", "profile-sampled", "profile-template", "profile-rare-fields"} {
		_, f, err := Decode(savedProfile(t, name), 0)
		assert.NilError(t, err)
		sum, err := f.sum()
		assert.NilError(t, err)
		assert.Equal(t, sum, f.Checksum, name)
	}
}

func TestChecksumOfEditedText(t *testing.T) {
	saved := string(savedProfile(t, "profile-rare-fields"))
	for _, edit := range []struct{ old, new, want string }{
		{`"value":1e-7`, `"value":1.0E-07`, ""},
		{`"name":"hot"`, `"name":"\u0068ot"`, ""},
		{`"block":"K`, `"block":"\u004b`, ""},
		{`"lag":78`, `"lag":78,"later":[{}]`, ""},
		{`"value":1e-7`, `"value":2e-7`, "the checksum does not match"},
		{`"partial":true,`, ``, "the checksum does not match"},
		{`"lag":78`, `"lag":78,"Lag":0`, `the member "Lag" has the wrong case`},
	} {
		assert.Assert(t, strings.Contains(saved, edit.old), edit.old)
		_, _, err := Decode([]byte(strings.Replace(saved, edit.old, edit.new, 1)), 0)
		if edit.want == "" {
			assert.NilError(t, err, edit.new)
		} else {
			assert.Error(t, err, edit.want)
		}
	}
}
