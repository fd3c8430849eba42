import java.time.Duration;
import java.util.Map;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.errors.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.*;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.Record;

/** A Kafka Streams application that fails where a record's key says. The argument is the bootstrap server. */
public class Streams {
    public static void main(String[] args) {
        Serializer<String> serializer = (topic, key) -> {
            if (key.equals("serialize")) {
                throw new IllegalStateException("no schema");
            }
            return new byte[2 << 20]; // This exceeds max.request.size.
        };
        var builder = new StreamsBuilder();
        builder.stream("streams", Consumed.with(Serdes.String(), Serdes.Integer()))
            .process(Failing::new)
            .to("streams-out", Produced.with(Serdes.serdeFrom(serializer, new StringDeserializer()), Serdes.Integer()));
        new KafkaStreams(builder.build(), new StreamsConfig(Map.of(
            "bootstrap.servers", args[0],
            "application.id", "streams",
            "state.dir", "state",
            "default.timestamp.extractor", WallclockTimestampExtractor.class,
            "errors.dead.letter.queue.topic.name", "streams-dlt",
            "deserialization.exception.handler", LogAndContinueExceptionHandler.class,
            "processing.exception.handler", LogAndContinueProcessingExceptionHandler.class,
            "production.exception.handler", Resuming.class))).start();
    }

    static class Failing extends ContextualProcessor<String, Integer, String, Integer> {
        Cancellable punctuation;

        public void process(Record<String, Integer> record) {
            switch (record.key()) {
                case "serialize", "produce" -> context().forward(record.withValue(0));
                case "punctuate" -> punctuation =
                    context().schedule(Duration.ofMillis(1), PunctuationType.WALL_CLOCK_TIME, this::punctuate);
                default -> throw new IllegalStateException("no ledger");
            }
        }

        void punctuate(long now) {
            punctuation.cancel();
            throw new IllegalStateException("no ledger");
        }
    }

    /** Writes the dead letters of the default handler, which would then stop the application. */
    public static class Resuming extends DefaultProductionExceptionHandler {
        public Response handleError(ErrorHandlerContext context, ProducerRecord<byte[], byte[]> record, Exception e) {
            return Response.resume(super.handleError(context, record, e).deadLetterQueueRecords());
        }

        public Response handleSerializationError(
                ErrorHandlerContext context, ProducerRecord record, Exception e, SerializationExceptionOrigin origin) {
            return Response.resume(super.handleSerializationError(context, record, e, origin).deadLetterQueueRecords());
        }
    }
}
