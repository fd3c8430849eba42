"""Summarises the keys of a Kafka topic or a Parquet archive for keyspread.

Run it with spark-submit. See "keyspread guide spark".
"""

import argparse
import base64
import json
import sys
import uuid
from datetime import datetime, timezone

from py4j.protocol import Py4JJavaError
from pyspark.errors import AnalysisException
from pyspark.sql import SparkSession, Window
from pyspark.sql import functions as F

# The bucket widths of a profile, in seconds. Timelines can only be merged if one width divides the other.
WIDTHS = [1, 5, 15, 60, 300, 900, 3600, 21600, 86400] + [604800 * 4**i for i in range(5)]
MAX_BUCKETS = 2000
HOT_KEYS = 16  # per bucket
PAIRS = 2000  # of key and partition, to detect the client

# Spark rejects these consumer properties, except for group.id, which the job must not use.
IGNORED = "group.id auto.offset.reset enable.auto.commit key.deserializer value.deserializer interceptor.classes"


def milliseconds(text):
    try:
        return int(datetime.strptime(text, "%Y-%m-%dT%H:%M:%S%z").timestamp() * 1000)
    except ValueError:
        raise argparse.ArgumentTypeError(f'"{text}" is not a time; write it like 2026-01-31T00:00:00Z') from None


def timestamp(ms):
    return datetime.fromtimestamp(ms // 1000, timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("input", help="kafka://HOST:PORT/TOPIC, or the path of Parquet files")
    add("output", help="new file on any Hadoop file system")
    add("--since", type=milliseconds, metavar="TIME", help="start time, such as 2026-01-31T00:00:00Z")
    add("--until", type=milliseconds, metavar="TIME", help="end time, which is excluded")
    add("--max-keys", type=int, default=500_000, metavar="N", help="sample beyond N keys (default %(default)s)")
    add("--command-config", metavar="FILE", help="properties of the Java client")
    for role in ("key", "partition", "timestamp", "bytes"):
        add("--" + role, metavar="SQL", help=f"Parquet column or expression for the {role} of a record")
    args = parser.parse_args()
    if args.max_keys < 1:
        parser.error("--max-keys must be at least 1")
    if args.input.startswith("kafka://") and (args.key or args.partition or args.timestamp or args.bytes):
        parser.error("--key, --partition, --timestamp and --bytes are for Parquet; remove them")
    return args


class Topic:
    """The committed offsets of a topic, as of the start of the job."""

    def __init__(self, spark, args):
        servers, _, self.name = args.input[len("kafka://") :].partition("/")
        self.spark, self.kafka = spark, spark._jvm.org.apache.kafka
        self.properties = spark._jvm.java.util.Properties()
        if args.command_config:
            self.properties.load(spark._jvm.java.io.FileInputStream(args.command_config))
        self.properties.update({"bootstrap.servers": servers, "isolation.level": "read_committed"})
        try:
            self.admin = self.kafka.clients.admin.AdminClient.create(self.properties)
        except TypeError:  # Py4J takes an unknown class for a package.
            scala = spark._jvm.scala.util.Properties.versionNumberString()[:4]
            sys.exit(f"add --packages org.apache.spark:spark-sql-kafka-0-10_{scala}:{spark.version} to spark-submit")
        self.description = self.admin.describeTopics([self.name]).allTopicNames().get()[self.name]
        self.spec = self.kafka.clients.admin.OffsetSpec
        now = datetime.now().timestamp() * 1000
        self.period = {"since": args.since, "until": min(now, args.until or now)}
        latest = self.offsets(self.spec.latest())
        self.end = latest if args.until is None else self.offsets(self.spec.forTimestamp(args.until), latest)
        first = self.spec.earliest() if args.since is None else self.spec.forTimestamp(args.since)
        self.start = self.offsets(first, self.end)

    def offsets(self, spec, limits=None):
        """Returns one offset per partition. A missing or larger offset is replaced by its limit."""
        count = len(self.description.partitions())
        partitions = [self.kafka.common.TopicPartition(self.name, p) for p in range(count)]
        committed = self.kafka.clients.admin.ListOffsetsOptions(self.kafka.common.IsolationLevel.READ_COMMITTED)
        result = self.admin.listOffsets(dict.fromkeys(partitions, spec), committed).all().get()
        found = [result[p].offset() for p in partitions]
        return [o if 0 <= o < limit else limit for o, limit in zip(found, limits)] if limits else found

    def read(self):
        return self.spark.read.load(
            format="kafka",
            assign=json.dumps({self.name: list(range(len(self.start)))}),
            startingOffsets=json.dumps({self.name: dict(enumerate(self.start))}),
            endingOffsets=json.dumps({self.name: dict(enumerate(self.end))}),
            includeHeaders=True,
            failOnDataLoss=False,  # Compaction leaves gaps. keyspread compares the counts with the offsets.
            minPartitions=self.spark.sparkContext.defaultParallelism * 4,  # Several tasks share a hot partition.
            **{"kafka." + k: v for k, v in self.properties.items() if k not in IGNORED.split()},
        )

    def scan(self, total):
        """Returns a profile.Scan."""
        topic_id = self.description.topicId().toString()
        return {
            "cluster": self.admin.describeCluster().clusterId().get(),
            "topic": self.name,
            "topicId": topic_id if topic_id.strip("A") else None,  # Old brokers return zero.
            "partitions": len(self.start),
            "ranges": [{"partition": p, "start": start, "end": self.end[p]} for p, start in enumerate(self.start)],
            **{name: timestamp(ms) for name, ms in self.period.items() if ms},
            **{name: total[name] for name in ("tombstones", "nullKeys", "emptyKeys")},
        }


def select_columns(frame, args):
    """Returns one row per record. The default columns are those of Spark's Kafka source."""
    types, size = dict(frame.dtypes), "0"
    if types.get("value") in ("binary", "string"):
        length = "coalesce(octet_length({}), 0)".format
        size = f"{length('key') if 'key' in types else 0} + {length('value')}"
        if "headers" in types:
            size += f" + coalesce(aggregate(headers, 0, (n, h) -> n + {length('h.key')} + {length('h.value')}), 0)"
    defaults = {"key": "key", "partition": "null", "timestamp": "timestamp(null)", "bytes": size}
    sql = {role: getattr(args, role) or (role if role in types else other) for role, other in defaults.items()}
    tombstone = F.isnull("value") if "value" in types else F.lit(False)
    frame = frame.select(tombstone.alias("tombstone"), *(F.expr(text).alias(role) for role, text in sql.items()))
    types = dict(frame.dtypes)
    if not types["timestamp"].startswith("timestamp"):
        sys.exit(f"the timestamp has type {types['timestamp']}; "
                 f"convert it, as in --timestamp 'timestamp_millis({sql['timestamp']})'")
    if types["key"] not in ("binary", "string", "int", "bigint"):
        sys.exit(f"the key has type {types['key']}; select bytes, text or an integer with --key")
    time = F.expr("unix_millis(timestamp(timestamp))")
    return frame.select(
        F.expr("key" if types["key"] == "binary" else "binary(string(key))").alias("key"),
        F.col("partition").cast("int"),
        F.when(time.between(10**10, 10**13), time).alias("time"),  # Other values are missing or in a wrong unit.
        F.expr("coalesce(bigint(bytes), 0) AS bytes"),
        "tombstone",
    )


def loads(frame, *columns):
    return frame.groupBy(*columns).agg(F.sum("records").alias("records"), F.sum("bytes").alias("bytes"))


def share(records, size):
    """Returns the larger of a row's shares of the records and of the bytes."""
    return F.greatest(F.col("records") / records, F.col("bytes") / F.greatest(F.lit(size), F.lit(1)))


def rows(frame):
    return [row.asDict() for row in frame.collect()]


def timeline(counts, first, last):
    """Returns the bucket width, the load of each bucket, and the keys that have at least 1% of a bucket."""
    width = next((w for w in WIDTHS if last // w - first // w < MAX_BUCKETS), WIDTHS[-1])
    timed = counts.dropna(subset="second").withColumn("second", F.col("second") - F.col("second") % width)
    buckets = loads(timed, "second")
    hot = (
        loads(timed, "second", "key")
        .join(F.broadcast(buckets.toDF("second", "allRecords", "allBytes")), "second")
        .withColumn("share", share(F.col("allRecords"), F.col("allBytes")))
        .where("share >= 0.01")
        .withColumn("rank", F.row_number().over(Window.partitionBy("second").orderBy(F.desc("share"), "key")))
        .where(F.col("rank") <= HOT_KEYS)
    )
    return width, buckets, hot.select("second", "key", "records", "bytes").persist()


def sample(keys, total, hot, limit):
    """Returns about limit keys, and the most records that an omitted key can have.

    Heavy keys, hot keys, and the null and empty keys stay exact. The others are hashed into groups. One key of
    each group, drawn in proportion to its load, carries the load of the rest. The totals therefore stay exact.
    """
    weight = share(total.records, total.bytes)
    hot = hot.select("key", F.lit(True).alias("hot")).distinct()
    keys = keys.join(F.broadcast(hot), "key", "left")
    heavy = weight >= 4 / limit  # The weights sum to at most 2, so at most limit / 2 keys are heavy.
    exact = heavy | F.expr("hot IS NOT NULL OR key IS NULL OR length(key) = 0")
    tail, groups = keys.where(~exact), limit - keys.where(heavy).count()
    # Hashes replace random numbers, so that a retried task draws the same keys.
    uniform = (F.shiftrightunsigned(F.xxhash64("key", F.lit(1)), 11) + 1) / 2**53
    drawn = tail.groupBy(F.pmod(F.xxhash64("key"), F.lit(groups))).agg(
        F.min_by(F.struct("key", "records", "bytes"), -F.log(uniform) / weight).alias("own"),
        F.sum("records").alias("allRecords"),
        F.sum("bytes").alias("allBytes"),
    )
    drawn = drawn.selectExpr("own.*", "allRecords - own.records AS extraRecords", "allBytes - own.bytes AS extraBytes")
    return rows(keys.where(exact).drop("hot")) + rows(drawn), tail.agg(F.max("records")).first()[0] or 0


def summarize(spark, args):
    topic = Topic(spark, args) if args.input.startswith("kafka://") else None
    records = select_columns(topic.read() if topic else spark.read.parquet(args.input), args)
    if not topic and args.since is not None:
        records = records.where(F.col("time") >= args.since)
    if not topic and args.until is not None:
        records = records.where(F.col("time") < args.until)
    counts = records.groupBy("key", "partition", F.expr("time div 1000").alias("second")).agg(
        F.count("*").alias("records"), F.sum("bytes").alias("bytes"), F.count_if("tombstone").alias("tombstones")
    )
    counts.persist()  # The input is read once.
    sums = [F.sum(column).alias(column) for column in ("records", "bytes", "tombstones")]
    sums += [F.expr("sum(if(key IS NULL, records, 0)) nullKeys"), F.expr("sum(if(key = x'', records, 0)) emptyKeys")]
    total = counts.agg(*sums, F.min("second").alias("first"), F.max("second").alias("last")).first()
    if not total.records:
        sys.exit("the input has no records; check --since, --until and --timestamp")
    scan = topic and topic.scan(total)
    width, buckets, hot = timeline(counts, total.first or 0, total.last or 0)
    keys = loads(counts, "key").persist()
    distinct = keys.count()
    kept, undercount = (rows(keys), 0) if distinct <= args.max_keys else sample(keys, total, hot, args.max_keys)
    placed = counts.dropna(subset="partition")
    pairs = placed.where("length(key) > 0").select("key", "partition").distinct()
    return {
        "schema": "keyspread/spark/v1",
        "records": total.records,
        "bytes": total.bytes,
        "distinctKeys": distinct,
        "undercount": undercount,
        "scan": scan,
        "partitions": rows(loads(placed, "partition").orderBy("partition")),
        "bucketSeconds": width,
        "buckets": rows(buckets.orderBy("second")),
        "hotKeys": rows(hot.orderBy("second", "key")),
        "pairs": rows(pairs.orderBy(F.xxhash64("key"), "partition").limit(PAIRS)),
        "keys": sorted(kept, key=lambda k: (-k["records"], k["key"] is None, k["key"])),
    }


def write(files, path, summary):
    """Renames a temporary file, so that the path never holds part of a summary."""
    data = json.dumps(summary, separators=(",", ":"), default=lambda key: base64.b64encode(key).decode()).encode()
    temporary, chunk = path.suffix(f".{uuid.uuid4().hex}.tmp"), 1 << 20
    files.setWriteChecksum(False)
    try:
        stream = files.create(temporary)
        for start in range(0, len(data), chunk):
            stream.write(data[start : start + chunk])
        stream.close()
        if not files.rename(temporary, path):
            sys.exit(f'cannot create "{path}"; choose another output')
    finally:
        files.delete(temporary, False)


def main():
    args = parse_arguments()
    with SparkSession.builder.appName("keyspread").config("spark.sql.session.timeZone", "UTC").getOrCreate() as spark:
        try:
            path = spark._jvm.org.apache.hadoop.fs.Path(args.output)
            files = path.getFileSystem(spark._jsc.hadoopConfiguration())
            if files.exists(path):
                sys.exit(f'"{path}" exists; remove it or choose another output')
            write(files, path, summarize(spark, args))
        except AnalysisException as error:
            sys.exit(f"{str(error).splitlines()[0]}\nCheck the input, or select its columns; see --help.")
        except Py4JJavaError as error:
            if "JaasConfig" in str(error):  # The message quotes part of the value.
                sys.exit("sasl.jaas.config is invalid; check its quotes and its final semicolon")
            raise


if __name__ == "__main__":
    main()
