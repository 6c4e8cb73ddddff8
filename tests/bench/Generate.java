import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Scanner;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.metadata.placement.UsableBroker;
import org.apache.kafka.tools.reassign.ReassignPartitionsCommand;

/** What `kafka-reassign-partitions --generate` proposes for each line of JSON, by its own method and without a cluster. */
public final class Generate {
    private Generate() {}

    public static void main(String[] args) throws Exception {
        ObjectMapper json = new ObjectMapper();
        Method generate = ReassignPartitionsCommand.class.getDeclaredMethod("calculateAssignment", Map.class, List.class);
        generate.setAccessible(true);
        for (Scanner lines = new Scanner(System.in); lines.hasNextLine(); ) {
            JsonNode cluster = json.readTree(lines.nextLine());
            Map<TopicPartition, List<Integer>> current = new LinkedHashMap<>();
            for (JsonNode one : cluster.get("partitions")) {
                Integer[] replicas = json.treeToValue(one.get(2), Integer[].class);
                current.put(new TopicPartition(one.get(0).asText(), one.get(1).asInt()), List.of(replicas));
            }
            List<UsableBroker> brokers = new ArrayList<>();
            for (JsonNode one : cluster.get("brokers")) {
                brokers.add(new UsableBroker(one.get(0).asInt(), Optional.ofNullable(one.get(1).textValue()), false));
            }
            Map<?, ?> proposed = (Map<?, ?>) generate.invoke(null, current, brokers);
            Object replicas = current.keySet().stream().map(proposed::get).toList();
            System.out.println(json.writeValueAsString(Map.of("replicas", replicas)));
        }
    }
}
