import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** The Java clients of share.py, with default settings. Each line of the input is a command, and gets one line. */
public final class Shares {
    private static final int VALUE_BYTES = 1024;

    private Shares() {}

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, failure) -> {
            System.out.println("failed: " + failure);
            Runtime.getRuntime().halt(1);
        });
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        Run run = null;
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] words = line.split(" ");
            String answer = "";
            switch (words[0]) {
                case "fill" -> fill(words[1], words[2], Integer.parseInt(words[3]));
                case "join" -> run = new Run(words[1], words[2], Integer.parseInt(words[3]), words[4], Integer.parseInt(words[5]));
                case "consume" -> answer = run.consume();
                default -> run.leave();
            }
            System.out.println(answer);
        }
        System.exit(0);
    }

    private static void fill(String address, String topic, int records) {
        byte[] value = new byte[VALUE_BYTES];
        new Random(1).nextBytes(value);
        Map<String, Object> settings = Map.of("bootstrap.servers", address);
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            for (int number = 0; number < records; number++) {
                producer.send(new ProducerRecord<>(topic, value));
            }
        }
    }

    /** One group reads a topic to its end. Each member takes its first records before the clock starts. */
    private static final class Run {
        private final int records;
        private final BitSet seen = new BitSet();
        private final CyclicBarrier step;
        private final List<Thread> threads = new ArrayList<>();
        private volatile int distinct;
        private int again;

        Run(String address, String topic, int records, String group, int members) throws Exception {
            this.records = records;
            step = new CyclicBarrier(members + 1);
            for (int number = 0; number < members; number++) {
                Map<String, Object> settings = Map.of(
                        "bootstrap.servers", address, "group.id", group, "fetch.max.bytes", Integer.getInteger("fetch.bytes"));
                threads.add(new Thread(() -> work(settings, topic)));
            }
            threads.forEach(Thread::start);
            meet();
        }

        /** Answers the seconds, the records that came in that time, and how many of all records came again. */
        String consume() throws Exception {
            int before = distinct;
            long began = System.nanoTime();
            meet();
            meet();
            return (System.nanoTime() - began) / 1e9 + " " + (distinct - before) + " " + again;
        }

        void leave() throws Exception {
            meet();
            for (Thread thread : threads) {
                thread.join();
            }
        }

        private void meet() throws Exception {
            step.await(300, TimeUnit.SECONDS);
        }

        private void work(Map<String, Object> settings, String topic) {
            try (var consumer = new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
                consumer.subscribe(List.of(topic));
                while (!take(consumer) && distinct < records) {
                    continue;
                }
                commit(consumer);
                meet();
                meet();
                while (distinct < records) {
                    take(consumer);
                }
                consumer.commitAsync();
                meet();
                meet();
                commit(consumer);
            } catch (Exception failure) {
                throw new IllegalStateException(failure);
            }
        }

        private void commit(KafkaShareConsumer<byte[], byte[]> consumer) {
            consumer.commitSync().values().forEach(failure -> failure.ifPresent(cause -> {
                throw cause;
            }));
        }

        private boolean take(KafkaShareConsumer<byte[], byte[]> consumer) {
            ConsumerRecords<byte[], byte[]> polled = consumer.poll(Duration.ofMillis(20));
            synchronized (seen) {
                int fresh = 0;
                for (ConsumerRecord<byte[], byte[]> record : polled) {
                    if (record.offset() >= records || record.value().length != VALUE_BYTES) {
                        throw new IllegalStateException("the record at offset " + record.offset() + " was not produced");
                    }
                    fresh += seen.get((int) record.offset()) ? 0 : 1;
                    seen.set((int) record.offset());
                }
                again += polled.count() - fresh;
                distinct += fresh;
            }
            return !polled.isEmpty();
        }
    }
}
