import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The Java counterpart of tests/support/clients/live_application.py, with the same arguments and output. */
public class LiveApplication {
    public static void main(String[] arguments) throws Exception {
        List<String> topics = List.of(arguments).subList(3, arguments.length);
        if (arguments[0].equals("produce")) {
            produce(arguments[1], Long.parseLong(arguments[2]), topics);
        } else {
            consume(arguments[1], arguments[2], topics);
        }
    }

    static void produce(String bootstrap, long first, List<String> topics) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "max.block.ms", 1000);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        for (long number = first; System.in.available() == 0; number++) {
            for (String topic : topics) {
                var record = new ProducerRecord<>(topic, "java-" + number % 40, Long.toString(number));
                producer.send(record, (metadata, error) -> {
                    if (error == null) {
                        System.out.println(topic + " " + record.key() + " " + record.value());
                    }
                });
            }
            Thread.sleep(20);
        }
        producer.close(Duration.ofSeconds(1));
    }

    static void consume(String bootstrap, String group, List<String> topics) throws Exception {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", bootstrap, "group.id", group, "auto.commit.interval.ms", 200, "session.timeout.ms", 10000);
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(topics);
        while (System.in.available() == 0) {
            for (var record : consumer.poll(Duration.ofMillis(100))) {
                System.out.println(record.topic() + " " + record.key() + " " + record.value());
            }
        }
        // The last commit for a deleted partition is retried until this timeout.
        consumer.close(CloseOptions.timeout(Duration.ofSeconds(1)));
    }
}
