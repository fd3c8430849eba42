//go:build spark

package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
)

const (
	sparkSecret = "not-for-logs"
	sparkRange  = " --since 2099-01-01T00:00:00Z --until 2099-01-01T01:00:00Z"
)

// The records are in the future, because --until also stops at a transaction marker, which has the current time.
var sparkStart = time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC)

// sparkRecords returns ten batches of 1,000 records, 20 seconds apart, and one record on each side of sparkRange.
func sparkRecords() (records []*kgo.Record) {
	for i := range 10_002 {
		r := kgo.KeyStringRecord(fmt.Sprint("user-", i%1499), "value")
		switch r.Timestamp = sparkStart.Add(time.Duration(i-1+(i-1)/1000*19_000) * time.Millisecond); {
		case i == 10_001:
			r.Timestamp = sparkStart.Add(time.Hour)
		case i%5 == 0:
			r.Key, r.Headers = []byte("\xffhot"), []kgo.RecordHeader{{Key: "é", Value: []byte("1")}, {Key: "null"}}
		case i == 1:
			r.Key = nil
		case i == 2:
			r.Key, r.Value = []byte{}, nil
		case i == 3:
			r.Key, r.Value = []byte("large"), make([]byte, 50_000)
		case i > 5000 && i < 5050:
			r.Key = []byte("burst")
		}
		records = append(records, r)
	}
	return records
}

// runSpark writes spark.json. With -update, it also saves the file for the tests of package formats.
func runSpark(t *testing.T, dir, fixture, args string) {
	cmd := servertest.Spark(t, absolute(t, sparkJob))
	cmd.Dir, cmd.Args = dir, append(cmd.Args, strings.Fields(args+" spark.json"+sparkRange)...)
	output, err := cmd.CombinedOutput()
	log := string(output)
	assert.NilError(t, err, log[max(0, len(log)-20_000):])
	assert.Assert(t, strings.Contains(log, "(executor 0)") && strings.Contains(log, "(executor 1)"))
	assert.Assert(t, !strings.Contains(log+readText(t, filepath.Join(dir, "spark.json")), sparkSecret))
	assert.Equal(t, shell(t, dir, "ls -A | grep spark.json"), "spark.json\n")
	if golden.FlagUpdate() {
		writeFile(t, "internal/input/formats/testdata/"+fixture+".json.gz", shell(t, dir, "gzip -9n < spark.json"))
	}
}

// readSummary returns a profile, and the records and bytes of each key itself.
func readSummary(t *testing.T, dir, name string) (*profile.Profile, map[string][2]int64) {
	in, err := formats.Load(strings.NewReader(readText(t, filepath.Join(dir, name))), name, formats.Options{Times: formats.Buckets})
	assert.NilError(t, err)
	p := in.Profile
	loads := map[string][2]int64{}
	for i := range p.Keys.Len() {
		records, bytes := p.Keys.Counted(i)
		loads[p.Keys.Text(i, p.Encoding).Name()] = [2]int64{records, bytes}
	}
	return p, loads
}

func TestSparkAgreesWithScan(t *testing.T) {
	const login = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	c := servertest.Kafka(t, servertest.KafkaOptions{
		Listeners: map[string]servertest.Listener{"SASL": {Protocol: "SASL_PLAINTEXT"}},
		Properties: map[string]string{
			"sasl.enabled.mechanisms":                   "PLAIN",
			"listener.name.sasl.plain.sasl.jaas.config": login + `user_reader="` + sparkSecret + `";`,
		},
	})
	dir, ctx, records := t.TempDir(), t.Context(), sparkRecords()
	c.CreateTopic(t, "orders", 6, 1, "message.timestamp.after.max.ms=9000000000000")
	producer, err := kgo.NewClient(kgo.SeedBrokers(c.Addr), kgo.DefaultProduceTopic("orders"), kgo.TransactionalID("t"))
	assert.NilError(t, err)
	defer producer.Close()
	for i, batch := range [][]*kgo.Record{records[:5000], sparkRecords()[5000:6000], records[5000:]} {
		assert.NilError(t, producer.BeginTransaction())
		assert.NilError(t, producer.ProduceSync(ctx, batch...).FirstErr())
		assert.NilError(t, producer.EndTransaction(ctx, i != 1))
	}
	_, err = c.Admin.UpdatePartitions(ctx, 8, "orders") // The last two stay empty.
	assert.NilError(t, err)
	servertest.Eventually(t, func() error {
		c.Client.PurgeTopicsFromClient("orders")
		stable, stableErr := c.Admin.ListCommittedOffsets(ctx, "orders")
		end, err := c.Admin.ListEndOffsets(ctx, "orders")
		if len(end["orders"]) < 8 || fmt.Sprint(stable.KOffsets()) != fmt.Sprint(end.KOffsets()) {
			return errors.New("the topic is still changing")
		}
		return errors.Join(err, stableErr, end.Error())
	})
	shell(t, dir, "keyspread scan orders -o scan.json -b "+c.Addr+sparkRange)
	want, wantLoads := readSummary(t, dir, "scan.json")
	assert.Equal(t, want.Sources[0].Records, int64(10_000))
	compare := func(t *testing.T, dir string) (*profile.Profile, map[string][2]int64) {
		got, loads := readSummary(t, dir, "spark.json")
		assert.DeepEqual(t, got.Partitions, want.Partitions)
		assert.Equal(t, fmt.Sprint(got.Keys.Total()), fmt.Sprint(want.Keys.Total()))
		assert.Equal(t, got.Keys.Distinct(), want.Keys.Len())
		assert.Equal(t, got.Producer.Client, "java")
		assert.Equal(t, got.Timeline.Start(0), sparkStart)
		assert.DeepEqual(t, got.Timeline.Records, want.Timeline.Records)
		assert.DeepEqual(t, got.Timeline.Bytes, want.Timeline.Bytes)
		for key, load := range loads {
			assert.Equal(t, load, wantLoads[key], key)
		}
		return got, loads
	}

	t.Run("topic", func(t *testing.T) {
		writeFile(t, filepath.Join(dir, "client.properties"), "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"+
			"auto.offset.reset=latest\nsasl.jaas.config="+login+`username="reader" password="`+sparkSecret+`";`)
		runSpark(t, dir, "spark-topic", "--command-config client.properties kafka://"+c.Listeners["SASL"]+"/orders")
		got, loads := compare(t, dir)
		assert.Equal(t, len(loads), len(wantLoads))
		assert.DeepEqual(t, got.Producer, want.Producer)
		findings := got.Sources[0].Scan.Findings // Spark cannot tell aborted records from transaction markers.
		assert.Equal(t, len(findings), 1)
		assert.Equal(t, fmt.Sprint(findings[0].Severity, ": ", findings[0].Code), "warning: compacted-records")
		until := got.Sources[0].Scan.Until // the start of the job, which is after that of the scan
		assert.Assert(t, !until.Before(want.Sources[0].Scan.Until) && until.Before(time.Now()), until)
		want.Sources[0].Scan.Until = until
		want.Sources[0].Scan.Assignment = nil
		want.Sources[0].Scan.Findings = findings
		assert.DeepEqual(t, got.Sources[0].Scan, want.Sources[0].Scan)
		assert.Assert(t, strings.Contains(shell(t, dir, "! keyspread merge scan.json spark.json 2>&1"), "earlier input"))
	})
	t.Run("sampled Parquet", func(t *testing.T) {
		type row struct {
			Key       []byte `parquet:"id,optional"`
			Partition int32  `parquet:"partition"`
			Time      int64  `parquet:"ms"`
			Bytes     int    `parquet:"bytes"`
		}
		var rows []row
		for _, r := range records {
			size := len(r.Key) + len(r.Value)
			for _, h := range r.Headers {
				size += len(h.Key) + len(h.Value)
			}
			rows = append(rows, row{r.Key, r.Partition, r.Timestamp.UnixMilli(), size})
		}
		dir := t.TempDir()
		assert.NilError(t, parquet.WriteFile(filepath.Join(dir, "archive"), rows))
		runSpark(t, dir, "spark-sampled", "--max-keys 200 --key id --timestamp timestamp_millis(ms) archive")
		_, loads := compare(t, dir)
		assert.Assert(t, len(loads) > 190 && len(loads) <= 203, len(loads))
		for _, key := range []string{"0xff686f74", "large", "burst", "null", `""`} {
			assert.Assert(t, loads[key][0] > 0, key)
		}
	})
	if !t.Failed() {
		writeFile(t, testedSparkJob, sparkJobDigest(t))
	}
}

// sparkQuery runs the query in its first argument on each trace, and saves the result beside it.
const sparkQuery = `
import sys
from pyspark.sql import SparkSession
spark = SparkSession.builder.getOrCreate()
for trace in sys.argv[2:]:
    rows = spark.read.csv(trace, header=True)
    rows.selectExpr("timestamp_millis(bigint(time)) AS time", "key").createOrReplaceTempView("records")
    spark.sql(sys.argv[1]).coalesce(1).write.csv(trace + ".out", header=True)
`

func TestSparkAgreesWithTrace(t *testing.T) {
	dir, cases := t.TempDir(), queryCases(t)
	writeFile(t, filepath.Join(dir, "query.py"), sparkQuery)
	cmd := servertest.Spark(t, filepath.Join(dir, "query.py"))
	cmd.Dir = dir
	cmd.Args = append(cmd.Args, guideQuery(t))
	for _, c := range cases {
		trace := filepath.Join(dir, c.name+".csv")
		writeFile(t, trace, c.trace)
		cmd.Args = append(cmd.Args, trace)
	}
	servertest.Run(t, cmd)
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			trace := filepath.Join(dir, c.name+".csv")
			parts, _ := filepath.Glob(trace + ".out/part-*.csv")
			assert.Equal(t, len(parts), 1)
			c.compare(t, trace, parts[0])
		})
	}
}
