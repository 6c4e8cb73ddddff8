import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.*;

/** Runs Java applications as threads: JavaHost BOOTSTRAP JOURNAL. Each line of the input is a command of hosts.py. */
public final class JavaHost {
    private static final Duration POLL = Duration.ofSeconds(1);
    private static final Set<Integer> STOPPED = ConcurrentHashMap.newKeySet();
    private static String bootstrap;
    private static FileOutputStream journal;

    private final JsonNode command;
    private final String story;
    private final Properties settings = new Properties();

    private JavaHost(JsonNode command) {
        this.command = command;
        story = command.get("story").asText();
        settings.put("bootstrap.servers", bootstrap);
        settings.put("client.id", story + "-" + command.get("id"));
        command.path("settings").properties().forEach(entry -> settings.put(entry.getKey(), entry.getValue().asText()));
    }

    public static void main(String[] arguments) throws IOException {
        bootstrap = arguments[0];
        journal = new FileOutputStream(arguments[1], true);
        var input = new BufferedReader(new InputStreamReader(System.in));
        var mapper = new ObjectMapper();
        for (String line; (line = input.readLine()) != null; ) {
            JsonNode command = mapper.readTree(line);
            if (command.get("do").asText().equals("stop")) {
                STOPPED.add(command.get("id").asInt());
            } else {
                new Thread(new JavaHost(command)::supervise).start();
            }
        }
        Runtime.getRuntime().halt(0);
    }

    /** Runs the command, and repeats it after an error as a service manager does. */
    private void supervise() {
        while (isRunning()) {
            try {
                switch (command.get("do").asText()) {
                    case "share" -> share();
                    case "streams" -> streams();
                    case "quota" -> setQuota();
                    case "move" -> move();
                    default -> consume();
                }
                return;
            } catch (Exception error) {
                System.err.println(story + ": " + error);
                note("error", 0);
                sleep(5);
            }
        }
    }

    private void consume() {
        long commitEveryMs = command.get("commit_every_s").asLong() * 1000;
        settings.put("group.id", story);
        settings.put("enable.auto.commit", commitEveryMs == 0);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            if (command.get("do").asText().equals("assign")) {
                var partitions = consumer.partitionsFor(story).stream();
                consumer.assign(partitions.map(info -> new TopicPartition(story, info.partition())).toList());
            } else {
                consumer.subscribe(List.of(story));
            }
            double warmUpS = command.get("warm_up_s").asDouble();
            long committedMs = System.currentTimeMillis();
            while (isRunning()) {
                var records = consumer.poll(POLL);
                if (!records.isEmpty()) {
                    sleep(warmUpS);
                    warmUpS = 0;
                }
                if (!processAll(consumer, records)) {
                    switch (command.get("on_failure").asText()) {
                        case "crash" -> throw new IllegalStateException("cannot process a record");
                        case "hang" -> sleep(Integer.MAX_VALUE);
                        default -> sleep(1);
                    }
                }
                if (commitEveryMs > 0 && System.currentTimeMillis() - committedMs >= commitEveryMs) {
                    consumer.commitSync();
                    committedMs = System.currentTimeMillis();
                }
            }
        }
        note("stopped", 0);
    }

    /** Processes each partition up to its first failure, and seeks back to the failed record. */
    private boolean processAll(Consumer<String, String> consumer, ConsumerRecords<String, String> records) {
        boolean succeeded = true;
        for (var partition : records.partitions()) {
            for (var record : records.records(partition)) {
                if (!process(record.value())) {
                    consumer.seek(partition, record.offset());
                    succeeded = false;
                    break;
                }
            }
        }
        return succeeded;
    }

    private void share() {
        settings.put("group.id", story);
        settings.put("share.acknowledgement.mode", "explicit");
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(story));
            while (isRunning()) {
                for (var record : consumer.poll(POLL)) {
                    boolean succeeded = process(record.value());
                    consumer.acknowledge(record, succeeded ? AcknowledgeType.ACCEPT : AcknowledgeType.RELEASE);
                }
            }
        }
    }

    private void streams() {
        settings.put("application.id", story);
        settings.put("processing.guarantee", "exactly_once_v2");
        var builder = new StreamsBuilder();
        builder.stream(story, Consumed.with(Serdes.String(), Serdes.String()))
            .groupBy((key, value) -> "key-" + key, Grouped.with(Serdes.String(), Serdes.String()))
            .aggregate(() -> "", (key, value, last) -> process(value) ? value : last,
                Materialized.with(Serdes.String(), Serdes.String()));
        try (var streams = new KafkaStreams(builder.build(), settings)) {
            streams.setUncaughtExceptionHandler(error -> StreamThreadExceptionResponse.REPLACE_THREAD);
            streams.start();
            while (isRunning()) {
                sleep(1);
            }
        }
    }

    private void setQuota() throws Exception {
        var entity = new ClientQuotaEntity(Collections.singletonMap("client-id", command.get("client").textValue()));
        var limit = new ClientQuotaAlteration.Op(command.get("limit").asText(), command.get("value").asDouble());
        try (var admin = Admin.create(settings)) {
            admin.alterClientQuotas(List.of(new ClientQuotaAlteration(entity, List.of(limit)))).all().get();
        }
        note("quota-set", 0);
    }

    /** Moves partition 0, and notes the bytes that remain to be copied until the move ends. */
    private void move() throws Exception {
        var partition = new TopicPartition(story, 0);
        int source = command.get("source").asInt();
        int target = command.get("target").asInt();
        try (var admin = Admin.create(settings)) {
            var replicas = Optional.of(new NewPartitionReassignment(List.of(target)));
            admin.alterPartitionReassignments(Map.of(partition, replicas)).all().get();
            while (admin.listPartitionReassignments().reassignments().get().containsKey(partition)) {
                note("remaining", sizeBytes(admin, source, partition) - sizeBytes(admin, target, partition));
                sleep(15);
            }
        }
        note("moved", 0);
    }

    private static long sizeBytes(Admin admin, int broker, TopicPartition partition) throws Exception {
        return admin.describeLogDirs(List.of(broker)).allDescriptions().get().get(broker).values().stream()
            .map(folder -> folder.replicaInfos().get(partition))
            .filter(Objects::nonNull)
            .mapToLong(ReplicaInfo::size)
            .sum();
    }

    /** Works on a record, and returns whether that succeeded. */
    private boolean process(String value) {
        String[] words = value.split(" ", 3);
        boolean isGood = !words[1].equals("poison");
        sleep(command.get("work_s").asDouble());
        note(isGood ? "processed" : "failed", Long.parseLong(words[0]));
        return isGood;
    }

    private boolean isRunning() {
        return !STOPPED.contains(command.get("id").asInt());
    }

    private void note(String event, long number) {
        double nowS = System.currentTimeMillis() / 1000.0;
        try {
            journal.write(String.format(Locale.ROOT, "%.3f %s %s %d\n", nowS, story, event, number).getBytes());
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    private static void sleep(double seconds) {
        try {
            Thread.sleep((long) (seconds * 1000));
        } catch (InterruptedException error) {
            throw new IllegalStateException(error);
        }
    }
}
