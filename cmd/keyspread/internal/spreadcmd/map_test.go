package spreadcmd

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/detect"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/redact"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/document"
)

// mapped returns the standard output and the standard error of a request.
func mapped(t *testing.T, o MapRequest, format document.Format, stdin string, files formats.Options) (string, error) {
	source, stderr := cmdtest.Reader(t, stdin)
	o.Source = source.With(func(options *input.Options) { options.Files = files })
	var stdout strings.Builder
	o.Out = &ui.Writer{Stdout: &stdout, Console: source.Console, Format: format}
	d, err := o.Map(t.Context())
	if err == nil {
		err = document.Encode(&stdout, format, d)
	}
	return stdout.String() + stderr.String(), err
}

func TestMap(t *testing.T) {
	keys, twelve := []string{"user-1042", "user-8831"}, []int{12}
	java, three := presets(t, "java"), presets(t, "java", "librdkafka", "kinesis")
	longs := []partition.KeyEncoding{*encoding(t, "int64")}
	null := formats.Options{NullMarker: "NULL", HasNullMarker: true}
	var all strings.Builder
	for _, c := range []struct {
		name    string
		request MapRequest
		format  document.Format
		stdin   string
		files   formats.Options
	}{
		{name: "defaults", request: MapRequest{Args: []string{"user-1042", "map.go", "kafka://demo/orders"}}},
		{name: "table", request: MapRequest{Args: keys, Clients: three, Partitions: []int{2, 12}}},
		{name: "JSON", request: MapRequest{Args: keys, Clients: three[:2], Partitions: twelve}, format: document.JSON},
		{name: "agreeing", request: MapRequest{Args: keys, Clients: three[:2], Partitions: []int{1}}},
		{
			name: "null and empty keys", format: document.CSV, stdin: "NULL\n\nuser-1042\n", files: null,
			request: MapRequest{Args: []string{"-"}, Clients: presets(t, "java", "librdkafka", "kafka-go"), Partitions: twelve},
		},
		{
			name: "redacted", format: document.JSON, stdin: "NULL\n007\n7\n", files: null,
			request: MapRequest{Clients: java, Partitions: twelve, Encodings: longs, Names: redact.New("secret")},
		},
		{
			name: "skipped", stdin: "x\n4294967296\n", files: formats.Options{SkipBad: 1},
			request: MapRequest{Clients: presets(t, "spring-hashcode"), Partitions: []int{97}, Encodings: longs},
		},
		{name: "a table of keys", request: MapRequest{Clients: java, Partitions: twelve}, stdin: twoKeys},
		{
			name: "stated lines", request: MapRequest{Clients: java, Partitions: twelve}, stdin: twoKeys,
			files: formats.Options{Format: formats.Keys},
		},
	} {
		output, err := mapped(t, c.request, cmp.Or(c.format, document.Text), c.stdin, c.files)
		assert.NilError(t, err, c.name)
		fmt.Fprintf(&all, "# %s\n%s\n", c.name, output)
	}
	cmdtest.Golden(t, "map", all.String())
}

func TestMapErrors(t *testing.T) {
	longs := []partition.KeyEncoding{*encoding(t, "int64")}
	for _, c := range []struct {
		request MapRequest
		stdin   string
		files   formats.Options
		code    int
		want    string
	}{
		{MapRequest{Encodings: append(longs, partition.Raw)}, "", formats.Options{}, exit.Usage, "give one encoding"},
		{MapRequest{}, "", formats.Options{Coverage: 0.3}, exit.Usage, formats.ErrNoCounts.Error()},
		{MapRequest{StatedColumns: true}, "", formats.Options{}, exit.Usage, "need --detect"},
		{MapRequest{}, "", formats.Options{Format: formats.Uniq}, exit.Usage, "need --detect"},
		{MapRequest{Clients: presets(t, "flink"), Partitions: []int{2, 40_000}}, "", formats.Options{}, exit.Usage, "flink"},
		{MapRequest{Encodings: longs, Args: []string{"1", "x"}}, "", formats.Options{}, exit.Usage, "argument:2"},
		{MapRequest{Encodings: longs}, "x\n1\ny\n", formats.Options{SkipBad: 1}, exit.Failure, "standard input:3"},
		{MapRequest{}, "", formats.Options{Format: formats.Auto}, exit.Failure, "has no keys"},
	} {
		_, err := mapped(t, c.request, document.Text, c.stdin, c.files)
		cmdtest.Fails(t, err, c.code, c.want)
	}
}

func TestPresets(t *testing.T) {
	all, err := new(MapRequest).Presets()
	assert.NilError(t, err)
	assert.Equal(t, len(all), len(partition.Clients())+1)

	_, err = (&MapRequest{Args: []string{"java"}}).Presets()
	cmdtest.Fails(t, err, exit.Usage, "takes no argument")

	chosen, err := (&MapRequest{Clients: presets(t, "librdkafka", "kafka-go")}).Presets()
	assert.NilError(t, err)
	d := ClientsView(chosen)
	cmdtest.Golden(t, "clients", cmdtest.Transcript(t, d)+cmdtest.Encode(t, document.JSON, d))
}

// written returns a table of n keys with the partitions that a client gives them.
func written(t *testing.T, client string, partitions, first, n int) string {
	preset := presets(t, client)[0]
	return "key,partition\n" + lines(n, func(i int) string {
		key := fmt.Sprint("user-", first+i)
		p, _ := preset.Place([]byte(key), partitions).Partition()
		return fmt.Sprint(key, ",", p)
	})
}

func TestDetect(t *testing.T) {
	o := MapRequest{Clients: presets(t, "java", "sarama"), Partitions: []int{6}}
	o.Encodings = []partition.KeyEncoding{partition.Raw}
	o.Source, _ = cmdtest.Reader(t, written(t, "sarama", 6, 0, 30))
	found, _, err := o.Detect(t.Context())
	assert.NilError(t, err)
	d := DetectView(found)
	cmdtest.Golden(t, "detect", cmdtest.Transcript(t, d))
	assert.Assert(t, strings.Contains(cmdtest.Encode(t, document.JSON, d), "keyspread/detect/v1"))

	for _, client := range []string{"jump", "kafka-go"} {
		o.Clients = presets(t, client)
		_, _, err = o.Detect(t.Context())
		cmdtest.Fails(t, err, exit.Usage, "remove "+client)
	}
	o.Source = o.Source.With(func(options *input.Options) { options.AllClients = true })
	o.Args = []string{"missing.csv"}
	_, _, err = o.Detect(t.Context())
	cmdtest.Fails(t, err, exit.Failure, "missing.csv")

	o.Args = []string{"a", "b"}
	_, _, err = o.Detect(t.Context())
	cmdtest.Fails(t, err, exit.Usage, "one file, not 2")
}

func TestConclusionsOfADetection(t *testing.T) {
	score := func(partitions, match int, clients ...string) detect.Score {
		return detect.Score{
			Clients: clients, Examples: clients, Mappings: clients, Partitions: partitions, Match: match, Keys: 50,
		}
	}
	java := detect.Writer{Score: score(12, 48, "java"), Weight: 0.7}
	grown := detect.Writer{Score: score(6, 20, "java"), Weight: 0.3}
	other := detect.Writer{Score: score(6, 20, "sarama", "goka"), Weight: 0.3, DifferAt: 7, Rivals: []detect.Score{grown.Score}}
	signed := detect.Writer{Score: score(12, 25, "java"), OtherSignRule: true, RuledOut: []string{"kafkajs"}}
	signed.Encoding = partition.Hex
	split := []detect.SplitKey{{Key: partition.KeyName("a"), Partitions: []int{1, 2}}, {Key: partition.KeyName("b")}}
	raw := []partition.KeyEncoding{partition.Raw}
	var all strings.Builder
	for _, r := range []detect.Detection{
		{Outcome: detect.NoKeys},
		{Outcome: detect.NoMatch, RepeatedKeys: 9, Encodings: raw, Sampled: 1, Unexplained: 5},
		{Outcome: detect.NoMatch, RepeatedKeys: 10, Encodings: raw, Sampled: 2},
		{Outcome: detect.NoMatch, RepeatedKeys: 10, Encodings: raw, SplitKeyCount: 5, SplitKeys: split},
		{Outcome: detect.NoMatch, RepeatedKeys: 10, SplitKeyCount: 6, SplitKeys: split[1:]},
		{Outcome: detect.Ambiguous},
		{Outcome: detect.Ambiguous, Keys: 48, RequiredKeys: 60, Scores: []detect.Score{java.Score, grown.Score}},
		{Outcome: detect.Ambiguous, Writers: []detect.Writer{other}},
		{Outcome: detect.OneWriter, Writers: []detect.Writer{java}, Pairs: 50, Unexplained: 2, Outliers: 1},
		{Outcome: detect.OneWriter, Writers: []detect.Writer{java}, Unexplained: 1, Outliers: 1, WrongCounts: []int{8}},
		{Outcome: detect.PartlyExplained, Writers: []detect.Writer{signed}},
		{Outcome: detect.PartlyExplained, Writers: []detect.Writer{java, grown}, Pairs: 50, Unexplained: 9},
		{Outcome: detect.SeveralWriters, Writers: []detect.Writer{java, grown}, Pairs: 200, Unexplained: 1},
		{Outcome: detect.SeveralWriters, Writers: []detect.Writer{java, other}},
	} {
		d := DetectView(r)
		d.Basis = ""
		d.Verbose = true
		fmt.Fprintf(&all, "# %v\n%s\n", r.Outcome, cmdtest.Encode(t, document.Text, d))
	}
	cmdtest.Golden(t, "detect-conclusions", all.String())
}
