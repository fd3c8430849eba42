package main

import (
	"regexp"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/deploy"
)

const (
	slowRates = " --rate 60/s --consumer-rate 10/s"
	oneHotKey = "keys=500,top-key=12.5% -p 12"
	bigTenant = "keys=500,tenants=30,top-tenant=30% -p 12 --choice per-tenant"
)

func TestGeneratedKeysHaveNoNames(t *testing.T) {
	t.Parallel()
	invented := regexp.MustCompile(`(user|tenant)-\d.{0,60}`)
	for _, c := range []struct {
		args, want string
		status     int
	}{
		{oneHotKey + " --choice isolated", "until the real keys are known", exitOK},
		{"keys=500,top-key=30% -p 12 --choice salted", "largest key", exitOK},
		{"keys=500,top-key=99% -p 12", "The largest key has 99", exitCheckFailed},
		{bigTenant, "until the real tenants are known", exitOK},
	} {
		for _, format := range testmode.FirstIfQuick([]string{" --steps --verbose", " --format html"}) {
			out := runHere(t, c.status, "plan "+c.args+slowRates+" --max-partitions 24"+format)
			assert.Check(t, strings.Contains(out, c.want), c.args+format)
			assert.Check(t, is.Equal(invented.FindString(out), ""), c.args+format)
		}
	}
	if !testmode.Quick() { // Without the speed of a consumer, each typical speed gets a plan.
		assert.Check(t, is.Contains(runHere(t, exitOK, "plan "+oneHotKey+" --rate 600/s --max-partitions 24"), "the largest key alone"))
	}
}

func TestGeneratedNamesCannotBeDeployed(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "real.csv", "key,count\na,100\nb,100\n")
	refused := func(file string) (actions []string) {
		t.Helper()
		_, err := deploy.Load(strings.NewReader(readText(t, file)))
		assert.ErrorContains(t, err, "are generated ones")
		for _, s := range procedureOf(t, readText(t, file)).Steps {
			actions = append(actions, s.Action)
		}
		return actions
	}
	for args, want := range map[string]string{
		oneHotKey + " --to 24 --choice isolated": "plan-again",
		bigTenant + " --to 24":                   "plan-again",
		"keys=12 --to 12 --choice pinned":        "plan-again create-topic run-consumers verify",
	} {
		if testmode.Quick() && !strings.HasSuffix(args, "pinned") {
			continue
		}
		description := strings.Fields(args)[0]
		runHere(t, exitOK, "plan -o plan.json "+args+slowRates)
		assert.Equal(t, strings.Join(refused("plan.json"), " "), want)
		runHere(t, exitOK, "simulate plan.json")
		runHere(t, exitOK, "check plan.json "+description)
		again := runHere(t, exitOK, "plan --base plan.json --choice today -o again.json "+description)
		assert.Check(t, is.Contains(again, "cannot be deployed"))
		assert.DeepEqual(t, refused("again.json"), []string{"plan-again"})
		assert.Check(t, is.Contains(runHere(t, exitUsage, "plan real.csv --base plan.json"), "remove --base"))
	}
}

func TestDescribedPlansWithoutGeneratedNamesCanBeDeployed(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Chdir(t.TempDir())
	writeFile(t, "named.yaml", "name: named\nconsumers: {service: {rate: 10/s}}\n"+
		"workload: {keys: 500, rate: 40/s, duration: 10m, hot: [{key: whale, rate: 20/s}]}")
	for args, want := range map[string]string{
		"keys=500 --to 12 --choice partitions": "12 partitions",
		oneHotKey + " --choice overflow":       "overflow partitioner",
		"named.yaml -p 12 --choice salted":     "Key whale: #",
	} {
		out := runHere(t, exitOK, "plan --steps -o plan.json "+args+slowRates)
		assert.Check(t, is.Contains(strings.Join(strings.Fields(out), " "), want))
		_, err := deploy.Load(strings.NewReader(readText(t, "plan.json")))
		assert.Check(t, err, args)
	}
}
