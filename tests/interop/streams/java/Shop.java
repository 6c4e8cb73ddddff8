import static org.apache.kafka.streams.CloseOptions.GroupMembershipOperation.LEAVE_GROUP;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import java.util.TreeSet;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyQueryMetadata;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StoreQueryParameters;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.errors.InvalidStateStoreException;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.state.HostInfo;
import org.apache.kafka.streams.state.QueryableStoreTypes;

/**
 * Kafka Streams instances in one JVM. Each line of standard input is a command, and gets one line of output:
 *
 * <pre>
 * {"do": "start", "instance": NAME, "topology": "shop" or "totals", "topics": PREFIX, "config": {...}}
 * {"do": "stop", "instance": NAME}
 * {"do": "leave", "instance": NAME}      stops, and leaves the group at once
 * {"do": "status", "instance": NAME}     the state, and the active and standby tasks of each thread
 * {"do": "query", "instance": NAME, "key": CUSTOMER}   where the customer's total is, and its value here
 * </pre>
 *
 * An order has its id as the key and "CUSTOMER,PRODUCT,AMOUNT" as the value.
 */
public final class Shop {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Duration MINUTE = Duration.ofMinutes(1);
    private static final Duration GRACE = Duration.ofDays(1);
    private static final Map<String, KafkaStreams> INSTANCES = new HashMap<>();

    private Shop() {}

    public static void main(String[] args) throws IOException {
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = commands.readLine(); line != null; line = commands.readLine()) {
            JsonNode command = JSON.readTree(line);
            String name = command.get("instance").asText();
            switch (command.get("do").asText()) {
                case "start" -> INSTANCES.put(name, start(command));
                case "stop" -> INSTANCES.get(name).close();
                case "leave" -> INSTANCES.get(name).close(CloseOptions.groupMembershipOperation(LEAVE_GROUP));
                default -> { }
            }
            KafkaStreams streams = INSTANCES.get(name);
            Object answer = command.has("key") ? query(streams, command.get("key").asText()) : status(streams);
            System.out.println(JSON.writeValueAsString(answer));
        }
        Runtime.getRuntime().halt(0);
    }

    private static KafkaStreams start(JsonNode command) {
        Properties config = new Properties();
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        command.get("config").properties().forEach(entry -> config.put(entry.getKey(), entry.getValue().asText()));
        boolean whole = command.get("topology").asText().equals("shop");
        KafkaStreams streams = new KafkaStreams(topology(command.get("topics").asText(), whole), config);
        streams.start();
        return streams;
    }

    private static Topology topology(String prefix, boolean whole) {
        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, String> orders = builder.stream(prefix + "orders");
        orders.groupBy((id, order) -> field(order, 0))
            .aggregate(() -> "0", (customer, order, total) -> add(total, field(order, 2)), Materialized.as("totals"))
            .toStream()
            .to(prefix + "totals");
        if (whole) {
            orders.groupBy((id, order) -> field(order, 1))
                .windowedBy(TimeWindows.ofSizeAndGrace(MINUTE, GRACE))
                .count()
                .toStream()
                .map((key, count) -> KeyValue.pair(key.key() + "@" + key.window().start(), count.toString()))
                .to(prefix + "windows");
            KStream<String, String> payments = builder.stream(prefix + "payments");
            orders.join(payments, (order, payment) -> order + "," + payment, JoinWindows.ofTimeDifferenceAndGrace(MINUTE, GRACE))
                .to(prefix + "paid");
            orders.toTable()
                .join(builder.<String, String>table(prefix + "customers"), order -> field(order, 0), (order, region) -> region)
                .toStream()
                .to(prefix + "regions");
        }
        return builder.build();
    }

    private static Map<String, Object> status(KafkaStreams streams) {
        Map<String, Object> threads = new HashMap<>();
        if (streams.state() == KafkaStreams.State.RUNNING) {
            streams.metadataForLocalThreads().forEach(thread -> {
                TreeSet<String> active = new TreeSet<>();
                TreeSet<String> standby = new TreeSet<>();
                thread.activeTasks().forEach(task -> active.add(task.taskId().toString()));
                thread.standbyTasks().forEach(task -> standby.add(task.taskId().toString()));
                threads.put(thread.threadName(), Map.of("active", active, "standby", standby));
            });
        }
        return Map.of("state", streams.state().name(), "threads", threads);
    }

    private static Map<String, Object> query(KafkaStreams streams, String customer) {
        try {
            KeyQueryMetadata place = streams.queryMetadataForKey("totals", customer, Serdes.String().serializer());
            var store = StoreQueryParameters.fromNameAndType("totals", QueryableStoreTypes.<String, String>keyValueStore());
            return Map.of(
                "active", place.activeHost().port(),
                "standby", place.standbyHosts().stream().map(HostInfo::port).toList(),
                "total", String.valueOf(streams.store(store.enableStaleStores()).get(customer)));
        } catch (InvalidStateStoreException rebalancing) {
            return Map.of();
        }
    }

    private static String field(String order, int index) {
        return order.split(",")[index];
    }

    private static String add(String total, String amount) {
        return Long.toString(Long.parseLong(total) + Long.parseLong(amount));
    }
}
