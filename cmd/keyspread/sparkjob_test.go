package main

import (
	"crypto/sha256"
	"fmt"
	"testing"
)

const (
	sparkJob = "../../bench/traffic/spark/summarize.py"
	// testedSparkJob has the digest of the last version of the job that passed make test-spark.
	testedSparkJob = "testdata/spark-job.sha256"
)

func sparkJobDigest(t *testing.T) string {
	return fmt.Sprintf("%x\n", sha256.Sum256([]byte(readText(t, sparkJob))))
}

// Spark takes minutes to install and start, so it runs only at night. This test keeps an untested change of the job
// from landing meanwhile. The readers are tested in every run, with saved output of the job.
func TestSparkJobWasTested(t *testing.T) {
	if sparkJobDigest(t) != readText(t, testedSparkJob) {
		t.Errorf("%s has changed; run make test-spark, and commit %s", sparkJob, testedSparkJob)
	}
}
