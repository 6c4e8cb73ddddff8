import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A member of a share group for {@link Clients}. The questions are poll, acknowledge and close. */
final class ShareWorker {
    private final KafkaShareConsumer<String, String> consumer;
    private final List<ConsumerRecord<String, String>> polled = new ArrayList<>();

    ShareWorker(Map<String, Object> settings, String topic) {
        consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
    }

    void answer(JsonNode question, ObjectNode answer) {
        switch (question.get("ask").asText()) {
            case "poll" -> poll(question.get("timeout_ms").asLong(), answer.putArray("records"));
            case "acknowledge" -> answer.put("answered", acknowledge(question.get("outcomes")));
            default -> consumer.close();
        }
    }

    private void poll(long timeoutMs, ArrayNode records) {
        polled.clear();
        consumer.poll(Duration.ofMillis(timeoutMs)).forEach(polled::add);
        for (ConsumerRecord<String, String> record : polled) {
            records.addArray().add(record.offset()).add(record.value()).add(record.deliveryCount().orElseThrow());
        }
    }

    /** One outcome for each record of the last poll. Returns whether the leaders confirmed all of them. */
    private boolean acknowledge(JsonNode outcomes) {
        for (int index = 0; index < outcomes.size(); index++) {
            consumer.acknowledge(polled.get(index), AcknowledgeType.forId((byte) outcomes.get(index).asInt()));
        }
        var results = consumer.commitSync().values();
        return !results.isEmpty() && results.stream().noneMatch(Optional::isPresent);
    }
}
