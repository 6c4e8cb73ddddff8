import java.io.BufferedReader;
import java.io.FileReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The producers and consumers of ordinary.py, with their default settings. One JVM serves all brokers, so it is equally
 * warm for each. Every command on stdin is answered with one line:
 *
 * <pre>
 * open NAME PROPERTIES_FILE TOPIC,... PRODUCERS GROUPS MEMBERS   the counts are for each topic
 * run NAME RATE SECONDS                                          answers p50 and p99 in microseconds
 * close NAME
 * </pre>
 */
public final class Applications {
    private record Writer(KafkaProducer<byte[], byte[]> producer, String topic) {}

    private final List<Writer> writers = new ArrayList<>();
    private final List<Thread> readers = new ArrayList<>();
    private final ConcurrentLinkedQueue<Long> delaysUs = new ConcurrentLinkedQueue<>();
    private final AtomicInteger unread = new AtomicInteger();
    private final int groups;
    private volatile boolean closed;

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        Map<String, Applications> open = new HashMap<>();
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = commands.readLine()) != null; ) {
            String[] words = line.split(" ");
            String answer = "done";
            switch (words[0]) {
                case "open" -> open.put(words[1], new Applications(words));
                case "run" -> answer = open.get(words[1]).run(Integer.parseInt(words[2]), Double.parseDouble(words[3]));
                default -> open.remove(words[1]).close();
            }
            System.out.println(answer);
        }
        Runtime.getRuntime().halt(0);
    }

    private Applications(String[] words) throws Exception {
        Properties settings = new Properties();
        try (FileReader file = new FileReader(words[2])) {
            settings.load(file);
        }
        groups = Integer.parseInt(words[5]);
        for (String topic : words[3].split(",")) {
            awaitLeaders(settings, topic);
            for (int number = 0; number < Integer.parseInt(words[4]); number++) {
                var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
                producer.partitionsFor(topic);
                writers.add(new Writer(producer, topic));
            }
            for (int number = 0; number < groups * Integer.parseInt(words[6]); number++) {
                Properties own = (Properties) settings.clone();
                own.put("group.id", topic + "-" + number % groups);
                own.put("auto.offset.reset", "earliest"); // a run waits for every record
                readers.add(new Thread(() -> read(own, topic)));
            }
        }
        readers.forEach(Thread::start);
    }

    /** A producer can lose its first batch to a new partition that is not served yet. */
    private static void awaitLeaders(Properties settings, String topic) {
        try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            var partitions = consumer.partitionsFor(topic).stream();
            consumer.endOffsets(partitions.map(info -> new TopicPartition(topic, info.partition())).toList());
        }
    }

    private void read(Properties settings, String topic) {
        try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (!closed) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    delaysUs.add((System.nanoTime() - ByteBuffer.wrap(record.value()).getLong()) / 1000);
                    unread.decrementAndGet();
                }
            }
        }
    }

    /** Sends at a fixed rate. A record's delay counts from when it was due, so a blocked producer hides nothing. */
    private String run(int rate, double seconds) throws InterruptedException {
        ThreadLocalRandom random = ThreadLocalRandom.current();
        int count = (int) (rate * seconds);
        delaysUs.clear();
        unread.set(count * groups);
        long startNs = System.nanoTime();
        for (int number = 0; number < count; number++) {
            long dueNs = startNs + number * 1_000_000_000L / rate;
            while (System.nanoTime() < dueNs) LockSupport.parkNanos(dueNs - System.nanoTime());
            byte[] key = Integer.toString(random.nextInt(100_000)).getBytes();
            byte[] value = ByteBuffer.allocate(random.nextInt(200, 1001)).putLong(dueNs).array();
            Writer writer = writers.get(number % writers.size());
            writer.producer.send(new ProducerRecord<>(writer.topic, key, value), (result, error) -> {
                if (error != null) fail(error);
            });
        }
        for (int waitedMs = 0; unread.get() > 0; waitedMs += 10) {
            if (waitedMs > 120_000) throw new IllegalStateException(unread + " records did not arrive");
            Thread.sleep(10);
        }
        long[] sorted = delaysUs.stream().mapToLong(Long::longValue).sorted().toArray();
        return sorted[sorted.length / 2] + " " + sorted[(int) (sorted.length * 0.99)];
    }

    private void close() throws InterruptedException {
        closed = true;
        for (Writer writer : writers) writer.producer.close();
        for (Thread reader : readers) reader.join();
    }

    private static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
