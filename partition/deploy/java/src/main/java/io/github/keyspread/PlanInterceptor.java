package io.github.keyspread;

import java.util.Map;
import org.apache.kafka.clients.producer.ProducerInterceptor;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;

/**
 * Tells a producer's {@link PlanPartitioner} the offsets of its records. An overflow plan needs them, so add:
 *
 * <pre>
 * interceptor.classes=io.github.keyspread.PlanInterceptor
 * </pre>
 *
 * <p>It changes no record, and can be anywhere in a list of interceptors.
 */
public final class PlanInterceptor implements ProducerInterceptor<Object, Object> {
  private PlanPartitioner partitioner;

  /** The producer calls this constructor, and then {@link #configure}. */
  public PlanInterceptor() {}

  /** Throws a ConfigException if the producer has another partitioner. The producer then fails. */
  @Override
  public void configure(Map<String, ?> configs) {
    partitioner = PlanPartitioner.claim(configs);
  }

  @Override
  public ProducerRecord<Object, Object> onSend(ProducerRecord<Object, Object> record) {
    return record;
  }

  @Override
  public void onAcknowledgement(RecordMetadata metadata, Exception exception) {
    if (exception == null && metadata != null) {
      partitioner.acknowledge(metadata.topic(), metadata.partition(), metadata.offset());
    }
  }

  @Override
  public void close() {}
}
