import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Transactions of the Java client: one JSON call a line, as tests/support/clients/transactional.py sends them. */
public final class Transactions {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Map<Integer, KafkaProducer<String, String>> PRODUCERS = new HashMap<>();

    private Transactions() {}

    public static void main(String[] args) throws IOException {
        PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        System.setOut(System.err);
        BufferedReader calls = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = calls.readLine(); line != null; line = calls.readLine()) {
            ObjectNode result = JSON.createObjectNode();
            try {
                run(JSON.readTree(line), result);
            } catch (Exception failure) {
                Throwable cause = failure;
                while (cause.getCause() != null) {
                    cause = cause.getCause();
                }
                result.put("error", cause.getClass().getSimpleName() + ": " + cause.getMessage());
            }
            out.println(result);
        }
        System.exit(0);
    }

    private static void run(JsonNode call, ObjectNode result) throws Exception {
        int handle = call.path("handle").asInt();
        KafkaProducer<String, String> producer = PRODUCERS.get(handle);
        TopicPartition partition = new TopicPartition(call.path("topic").asText(), call.path("partition").asInt());
        switch (call.get("do").asText()) {
            case "init" -> {
                PRODUCERS.put(handle, producer(call));
                PRODUCERS.get(handle).initTransactions();
            }
            case "begin" -> producer.beginTransaction();
            case "send" -> producer
                .send(new ProducerRecord<>(partition.topic(), partition.partition(), null, call.get("value").asText()))
                .get();
            case "send_offset" -> producer.sendOffsetsToTransaction(
                Map.of(partition, new OffsetAndMetadata(call.get("offset").asLong())), groupMetadata(call));
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            case "close" -> PRODUCERS.remove(handle).close(Duration.ZERO);
            case "read" -> read(call, partition, result.putArray("values"));
            default -> throw new IllegalArgumentException("unknown call " + call);
        }
    }

    private static Map<String, Object> settings(JsonNode call) {
        return new HashMap<>(Map.of(
            "bootstrap.servers", call.get("bootstrap").asText(), "retry.backoff.ms", 10, "enable.metrics.push", false));
    }

    private static KafkaProducer<String, String> producer(JsonNode call) {
        Map<String, Object> settings = settings(call);
        settings.put("transactional.id", call.get("id").asText());
        settings.put("transaction.timeout.ms", call.get("timeout_ms").asInt());
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    private static KafkaConsumer<String, String> consumer(Map<String, Object> settings) {
        settings.put("fetch.max.wait.ms", 10);
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    private static ConsumerGroupMetadata groupMetadata(JsonNode call) {
        Map<String, Object> settings = settings(call);
        settings.put("group.id", call.get("group").asText());
        settings.put("enable.auto.commit", false);
        try (KafkaConsumer<String, String> consumer = consumer(settings)) {
            return consumer.groupMetadata();
        }
    }

    private static void read(JsonNode call, TopicPartition partition, ArrayNode values) {
        Map<String, Object> settings = settings(call);
        settings.put("isolation.level", call.get("isolation").asText());
        try (KafkaConsumer<String, String> consumer = consumer(settings)) {
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            long endNs = System.nanoTime() + Duration.ofSeconds(30).toNanos();
            while (System.nanoTime() < endNs) {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(100))) {
                    if (record.value().equals(call.get("until").asText())) {
                        return;
                    }
                    values.add(record.value());
                }
            }
        }
        throw new IllegalStateException("the last record did not arrive");
    }
}
