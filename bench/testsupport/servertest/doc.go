// Package servertest starts private Kafka, Redis and Postgres servers for tests.
//
// [Redis] and [Postgres] return an empty database on a server shared by the test binary. Tests
// that kill or pause a server use [NewRedis] or [NewPostgres]. Servers listen only on a Unix
// socket, and are removed even if the test binary crashes. [NewPgBouncer] puts a pooler in front of Postgres.
// [NewStandby] adds a streaming standby, for a failover.
//
// These functions skip a test in a quick run: under -short, and in this project's own tests unless KEYSPREAD_LONG=1 is
// set. They never skip a benchmark. A missing server is a failure, and .ci/services installs the servers.
// If Postgres is neither in PATH nor where its usual packages put it, set
// KEYSPREAD_POSTGRES_PREFIX to the directory that has bin/postgres.
// [Launch] runs any other server with the same cleanup.
//
// [SharedKafka] returns an Apache Kafka broker on loopback. Tests that kill a broker, or need other settings, start
// their own with [Kafka]. [Java], [Python] and [Spark] run real clients against it. They need
// JDK 25, Maven 3.10 and Python 3.15, and download the rest to keyspread-test in [os.UserCacheDir]. Tests that use them
// have the build tag kafka and a name that starts with TestKafka. Run them with make test-kafka-nightly. For Spark, these
// are the tag spark, TestSpark and make test-spark. [DuckDB] needs only Python, and no tag.
package servertest
