package scenario_test

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

// rewrite replays a trace and writes it again.
func rewrite(t *testing.T, trace, topic string) string {
	t.Helper()
	text := "{name: t, workload: {replay: {trace: t.csv}}, consumers: {service: {rate: 9/s}}, topic: " + topic + "}"
	s, err := scenario.Read(strings.NewReader(text), "t.yaml", scenario.Options{
		Open: func(name string) (io.ReadCloser, string, error) {
			return io.NopCloser(strings.NewReader(trace)), name, nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if _, err := s.Cases()[0].WriteTrace(t.Context(), &out); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestTraceKeepsUnusualKeys(t *testing.T) {
	const trace = "time,key,tenant,bytes,partition\n" +
		"0.000000000,user-1,a,10,0\n" +
		"0.000000001,\\N,\"a,b\",11,0\n" +
		"0.500000000,\"\\N\",\"\",12,0\n" +
		"1.000000000,\"\",a,0,0\n" +
		"1.250000000,\"x,\"\"y\"\"\r\nz\",a,13,0\n" +
		"1.500000000, padded ,a,14,0\n" +
		"2.000000000,\xff\x00\xc3(,a,15,0\n"
	if diff := cmp.Diff(trace, rewrite(t, trace, "{partitions: [1], client: java}")); diff != "" {
		t.Errorf("-read +written:\n%s", diff)
	}
}

func TestTraceHoldsKeysAsText(t *testing.T) {
	got := rewrite(t, "time,key\n0.0,8831\n1.0,-7\n", "{partitions: [1], keyEncoding: int64}")
	if want := "time,key,partition\n0.000000000,8831,0\n1.000000000,-7,0\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
