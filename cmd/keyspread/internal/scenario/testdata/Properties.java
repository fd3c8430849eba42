// Prints every property of the producer, the consumer and the broker as "section.name default".

import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.producer.ProducerConfig;

public class Properties {
    public static void main(String[] args) {
        Map.of("producer", ProducerConfig.configDef(), "consumer", ConsumerConfig.configDef(),
                "broker", kafka.server.KafkaConfig.configDef())
            .forEach((section, definition) -> definition.configKeys()
                .forEach((name, key) -> System.out.println(section + "." + name + " " + key.defaultValue)));
    }
}
