package main

import (
	"os"
	"slices"
	"testing"
	"testing/fstest"
)

func TestArguments(t *testing.T) {
	files := fstest.MapFS{}
	for name, text := range map[string]string{
		"go.mod":           "module m",
		"quick/q_test.go":  "package quick\nfunc TestQuick() {}",
		"server/server.go": "package server\nfunc Start() { testrun.Quick() }",
		"server/s_test.go": "package server\nfunc TestOwnHelper() { Start() }",
		"setup/s_test.go":  "package setup\nfunc TestMain() { size = testmode.BySize() }\nfunc TestAfterMain() {}",
		"mixed/helper_test.go": `package mixed
			func size() bool { return testmode.Quick() }
			func (s suite) check() { size() }
			var table = []func() bool{size}`,
		"mixed/m_test.go": `package mixed
			func TestDirect()   { testmode.SkipUnlessLong() }
			func TestMethod()   { suite{}.check() }
			func TestVariable() { _ = table }
			func TestServer()   { server.Start() }
			func FuzzRapid()    { rapid.Check() }
			func TestPlain()    { check() }
			func BenchmarkOne() { size() }`,
	} {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	got, err := arguments(dir)
	want := []string{
		"-run=^(FuzzRapid|TestAfterMain|TestDirect|TestMain|TestMethod|TestOwnHelper|TestServer|TestVariable)$",
		"m/mixed", "m/server", "m/setup",
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and error %v, want %q", got, err, want)
	}
}
