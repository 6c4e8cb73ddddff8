import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

/**
 * Two listeners with retry topics. Each attempt is noted in the topic "attempts". An invoice fails until a file exists,
 * and then becomes a parcel with the same headers. A parcel always fails. Arguments: bootstrap servers, the file.
 */
@Configuration
@EnableKafka
public class SpringRetries {
    private static Map<String, Object> settings;
    private static Path repaired;

    public static void main(String[] arguments) throws InterruptedException {
        settings = Map.of("bootstrap.servers", arguments[0], "auto.offset.reset", "earliest");
        repaired = Path.of(arguments[1]);
        new AnnotationConfigApplicationContext(SpringRetries.class, Listeners.class);
        Thread.currentThread().join();
    }

    @Bean
    KafkaAdmin topicCreator() {
        return new KafkaAdmin(settings);
    }

    @Bean
    ThreadPoolTaskScheduler backOffScheduler() {
        return new ThreadPoolTaskScheduler();
    }

    @Bean
    KafkaTemplate<String, String> kafkaTemplate() {
        return new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(settings, StringSerializer::new, StringSerializer::new));
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory() {
        var containers = new ConcurrentKafkaListenerContainerFactory<String, String>();
        containers.setConsumerFactory(
                new DefaultKafkaConsumerFactory<String, String>(settings, StringDeserializer::new, StringDeserializer::new));
        containers.getContainerProperties().setPollTimeout(200);
        return containers;
    }

    public static class Listeners {
        private final KafkaTemplate<String, String> template;

        Listeners(KafkaTemplate<String, String> template) {
            this.template = template;
        }

        @RetryableTopic(attempts = "3")
        @KafkaListener(topics = "invoices", groupId = "billing")
        public void bill(ConsumerRecord<String, String> invoice) {
            template.send("attempts", "invoice").join();
            if (Files.notExists(repaired)) {
                throw new IllegalStateException("billing is out of order");
            }
            template.send(new ProducerRecord<>("parcels", null, invoice.key(), "parcel", invoice.headers())).join();
        }

        @RetryableTopic(attempts = "2")
        @KafkaListener(topics = "parcels", groupId = "dispatch")
        public void dispatch(ConsumerRecord<String, String> parcel) {
            template.send("attempts", "parcel").join();
            throw new IllegalStateException("dispatch is out of order");
        }
    }
}
