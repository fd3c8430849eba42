#!/usr/bin/env bash
# Regenerates captured.csv by running the guide's producers against a real Kafka broker.
# Needs JDK 17, Maven and Python.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
cd "$work"
cp "$here"/* "$here/../../../../bench/kafka/kafkatest/testdata/pom.xml" .
mvn -q dependency:copy-dependencies -DoutputDirectory=libs
python3 -m pip install -q --target . confluent-kafka==2.16.2
javac -proc:none -cp 'libs/*' ./*.java

port() { python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
export BROKERS=127.0.0.1:$(port)
controller=127.0.0.1:$(port)
cat > server.properties <<END
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://$BROKERS,CONTROLLER://$controller
controller.listener.names=CONTROLLER
controller.quorum.voters=1@$controller
log.dirs=data
num.partitions=12
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
END
java=(timeout 300 java -Xmx512m -XX:TieredStopAtLevel=1 -cp '.:libs/*')
"${java[@]}" kafka.tools.StorageTool format -t a2V5c3ByZWFkLXRlc3RzMQ -c server.properties
"${java[@]}" kafka.Kafka server.properties > broker.log 2>&1 &
pid=$!
trap 'kill $pid; wait $pid || true; rm -rf "$work"' EXIT

"${java[@]}" Capture
python3 -X utf8 capture.py > "$here/captured.csv"
