# Runs a Kafka Connect worker with two sinks.
# The arguments are the bootstrap server, the path of Sink.java and the java command.
cat > worker.properties <<END
bootstrap.servers=$1
listeners=http://127.0.0.1:0
plugin.discovery=service_load
offset.storage.file.filename=offsets
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
value.converter.schemas.enable=false
END
for topic in connect append; do
	cat > $topic.properties <<END
name=$topic-sink
connector.class=Sink
topics=$topic
errors.tolerance=all
errors.deadletterqueue.topic.name=$topic-dlt
errors.deadletterqueue.context.headers.enable=true
END
done
source=$2
shift 2
"$@" com.sun.tools.javac.Main -proc:none -d . "$source"
mkdir -p META-INF/services
echo Sink > META-INF/services/org.apache.kafka.connect.sink.SinkConnector
exec "$@" org.apache.kafka.connect.cli.ConnectStandalone worker.properties connect.properties append.properties
