package servertest

import (
	"os/exec"
	"testing"
)

const installSpark = `
python3 -m venv venv
venv/bin/python -m pip install -q --no-compile --no-deps --target . pyspark==4.3.0
for jar in spark:spark-sql-kafka-0-10_2.13:4.3.0 spark:spark-token-provider-kafka-0-10_2.13:4.3.0 \
	kafka:kafka-clients:3.9.2 commons:commons-pool2:2.13.1; do
	mvn -B -q -U dependency:copy -Dartifact=org.apache.$jar -DoutputDirectory=connector
done`

// Spark returns a spark-submit command for a job, with the Kafka connector and two executor processes.
func Spark(tb testing.TB, job string) *exec.Cmd {
	tb.Helper()
	const jvm = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
	dir, home := install(tb, installSpark, ""), tb.TempDir() // Workers write to SPARK_HOME.
	Run(tb, command(tb, "sh", "-c", `ln -s "$0"/pyspark/* "$1"`, dir, home))
	cmd := command(tb, home+"/bin/spark-submit", "--master", "local-cluster[2,1,1024]", "--jars", dir+"/connector/*",
		"--driver-java-options", jvm, "-c", "spark.executor.extraJavaOptions="+jvm, "-c", "spark.ui.enabled=false",
		"-c", "spark.sql.shuffle.partitions=2", "-c", "spark.log.level=INFO",
		"-c", "spark.cores.max=2", "-c", "spark.scheduler.minRegisteredResourcesRatio=1", job)
	cmd.Env = append(cmd.Environ(), "SPARK_HOME="+home, "SPARK_LOCAL_IP=127.0.0.1", "SPARK_SCALA_VERSION=2.13")
	return cmd
}
