#!/usr/bin/env bash
# Regenerates captured/describe-*.txt from a cluster of three brokers. Needs JDK 25, Maven 3.10 and Python 3.15.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
cd "$work"
cp "$here/../../../../../../bench/testsupport/servertest/testdata/pom.xml" .
mvn -q dependency:copy-dependencies -DoutputDirectory=libs

port() { python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
java=(timeout 900 java -Xmx512m -XX:TieredStopAtLevel=1 -cp "$work/libs/*")
pids=()
trap 'kill "${pids[@]}"; wait; rm -rf "$work"' EXIT
start() {
	"${java[@]}" kafka.Kafka "$1.properties" > "$1.log" 2>&1 &
	pids[$1]=$!
}
stop() {
	kill "${pids[$1]}"
	wait "${pids[$1]}" || true
	unset "pids[$1]"
}
bootstrap=127.0.0.1:$(port)
controller=127.0.0.1:$(port)
for id in 1 2 3; do
	roles=broker listeners=PLAINTEXT://127.0.0.1:$(port)
	if [ $id = 1 ]; then
		roles=broker,controller listeners=PLAINTEXT://$bootstrap,CONTROLLER://$controller
	fi
	cat > $id.properties <<-END
		process.roles=$roles
		node.id=$id
		listeners=$listeners
		controller.listener.names=CONTROLLER
		controller.quorum.voters=1@$controller
		log.dirs=data$id
		auto.leader.rebalance.enable=false
	END
	"${java[@]}" kafka.tools.StorageTool format -t a2V5c3ByZWFkLXRlc3RzMQ -c $id.properties
	start $id
done

tool() { "${java[@]}" "org.apache.kafka.tools.$1" --bootstrap-server "$bootstrap" "${@:2}"; }
create() { tool TopicCommand --create --topic "$1" --partitions "$2" --replication-factor "$3"; }
describe() { tool TopicCommand --describe "${@:2}" > "$here/captured/describe-$1.txt"; }
sleep 30
create orders 12 3
create payments 7 2
create logs 3 1
describe healthy
stop 2
describe without-2
describe under-replicated --under-replicated-partitions

# After a restart, the leaders are not the preferred ones, and the ISR is not in replica order.
start 2
sleep 30
describe restarted
stop 3
describe without-3

# The throttle keeps the reassignment in progress.
tool TopicCommand --create --topic moving --replica-assignment 1
tool ProducerPerformance --topic moving --num-records 50000 --record-size 1000 --throughput -1
echo '{"version":1,"partitions":[{"topic":"moving","partition":0,"replicas":[2]}]}' > move.json
tool reassign.ReassignPartitionsCommand --execute --reassignment-json-file move.json --throttle 1000
describe reassigning --topic moving
