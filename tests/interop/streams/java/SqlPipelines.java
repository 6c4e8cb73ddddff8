import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Suppressed;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.kstream.Windowed;

/** The queries of test_sql_pipelines.py in Kafka Streams, without its cache. Arguments: bootstrap and state folder. */
public class SqlPipelines {
    public static void main(String[] arguments) throws Exception {
        StreamsBuilder builder = new StreamsBuilder();
        KTable<String, String> prices = builder.<String, String>stream("prices").groupByKey().reduce((old, next) -> next);
        builder.<String, String>stream("sales").join(prices, (sale, price) -> price).to("streams_priced");
        builder.<String, String>stream("events").groupByKey().count().toStream()
            .filter((id, count) -> count == 1).mapValues(SqlPipelines::json).to("streams_once");
        write("streams_hourly", builder.<String, String>stream("visits").groupByKey()
            .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofHours(1), Duration.ofHours(23))).count());
        write("streams_closed", builder.<String, String>stream("readings")
            .groupByKey(Grouped.with(Serdes.String(), Serdes.String()))
            .windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofSeconds(10))).count()
            .suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded())));

        Properties config = new Properties();
        config.put("bootstrap.servers", arguments[0]);
        config.put("state.dir", arguments[1]);
        config.put("application.id", "pipelines");
        config.put("statestore.cache.max.bytes", "0");
        config.put("commit.interval.ms", "100");
        config.put("isolation.level", "read_committed");
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        try (KafkaStreams streams = new KafkaStreams(builder.build(), config)) {
            streams.start();
            System.in.read();
        }
    }

    private static void write(String topic, KTable<Windowed<String>, Long> counts) {
        counts.toStream().map((key, count) -> KeyValue.pair(key.key() + "@" + key.window().start(), json(count))).to(topic);
    }

    private static String json(Long count) {
        return "{\"N\":" + count + "}";
    }
}
