#!/usr/bin/env bash
# Regenerates captured/ from a real Kafka broker. Needs JDK 25, Maven 3.10, kcat, zstd and Python 3.15.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
out=$here/captured
work=$(mktemp -d)
mkdir -p "$out"
cd "$work"
cp "$here/../../../../../../bench/testsupport/servertest/testdata/pom.xml" .
mvn -q dependency:copy-dependencies -DoutputDirectory=libs

port() { python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
broker=127.0.0.1:$(port)
controller=127.0.0.1:$(port)
cat > server.properties <<END
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://$broker,CONTROLLER://$controller
controller.listener.names=CONTROLLER
controller.quorum.voters=1@$controller
log.dirs=data
num.partitions=6
group.initial.rebalance.delay.ms=0
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
END
java=(timeout 900 java -Xmx512m -XX:TieredStopAtLevel=1 -cp "$work/libs/*")
"${java[@]}" kafka.tools.StorageTool format -t a2V5c3ByZWFkLXRlc3RzMQ -c server.properties
"${java[@]}" kafka.Kafka server.properties > broker.log 2>&1 &
pid=$!
trap 'kill $pid; wait $pid || true; rm -rf "$work"' EXIT

"${java[@]}" "$here/Capture.java" "$broker" formatter.ndjson
zstd -19 -qf formatter.ndjson -o "$out/formatter.ndjson.zst"

tool() { "${java[@]}" "org.apache.kafka.tools.$1" --bootstrap-server "$broker" "${@:2}"; }
console() { # topic, records, formatter properties
	local properties=("${@:3}")
	tool consumer.ConsoleConsumer --topic "$1" --from-beginning --max-messages "$2" "${properties[@]/#/--property=}" 2>&1
}
dump() { # topic, options
	"${java[@]}" org.apache.kafka.tools.DumpLogSegments --files "$(echo data/"$1"-*/*.log | tr ' ' ,)" "${@:2}"
}
for topic in pretty custom longs; do
	console $topic 60 print.key=true print.partition=true print.timestamp=true > "$out/console-$topic.txt"
done
console grown 120 print.key=true print.partition=true > "$out/console-grown.txt"
console json 60 print.key=true print.value=false > "$out/console-keys-only.txt"
console json 60 print.key=true print.partition=true 'line.separator=;' > "$out/console-one-line.txt"
tool consumer.group.ConsumerGroupCommand --describe --group billing > "$out/groups.txt" 2>&1
tool consumer.group.ConsumerGroupCommand --describe --group billing --state > "$out/groups-state.txt" 2>&1
kcat -b "$broker" -C -e -t json -K: > "$out/kcat-K.txt" 2>&1
kcat -b "$broker" -C -e -q -t longs -J > "$out/kcat-longs.txt"
kcat -b "$broker" -C -e -q -t json -p 0 -J > "$out/kcat-partition-0.txt"
kcat -b "$broker" -C -e -q -t json -f '%t %p %o %k\n' > "$out/kcat-fields.txt"
kcat -b "$broker" -L -t json > "$out/kcat-metadata.txt"
cp data/json-0/00000000000000000000.log "$out/segment.bin"
dump pretty --print-data-log > "$out/dump-pretty.txt"
dump longs --print-data-log > "$out/dump-longs.txt"
dump json --deep-iteration > "$out/dump-no-keys.txt"
