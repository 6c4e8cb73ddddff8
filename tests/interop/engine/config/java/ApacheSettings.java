import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import kafka.server.ControllerConfigurationValidator;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigDef.ConfigKey;
import org.apache.kafka.common.config.ConfigDef.Type;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.server.config.DynamicBrokerConfig;
import org.apache.kafka.server.metrics.ClientMetricsConfigs;
import org.apache.kafka.storage.internals.log.LogConfig;

/**
 * What Apache Kafka makes of settings. Questions and answers are JSON, one a line.
 *
 * <p>{"table": kind} is answered with every setting of a kind. {"kind": ..., "base": {...}, "cases": [{...}, ...]} is
 * answered with an account of each case: the settings of the case over those of the base, and either "refused" with the
 * reason, or the parsed value of each setting of the case; for brokers also what follows for topics.
 */
public final class ApacheSettings {
    private static final ObjectMapper JSON = new ObjectMapper();

    private ApacheSettings() {}

    public static void main(String[] args) throws Exception {
        PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        System.setOut(System.err);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            JsonNode question = JSON.readTree(line);
            ObjectNode answer = JSON.createObjectNode();
            if (question.has("table")) {
                answer.set("settings", table(question.get("table").asText()));
            } else {
                answer.set("accounts", accounts(question));
            }
            out.println(JSON.writeValueAsString(answer));
        }
    }

    private static ObjectNode table(String kind) {
        Map<String, String> updates = DynamicBrokerConfig.dynamicConfigUpdateModes();
        ObjectNode table = JSON.createObjectNode();
        for (ConfigKey key : new TreeMap<>(definitionOf(kind).configKeys()).values()) {
            ObjectNode row = table.putObject(key.name);
            row.put("type", key.type.name().toLowerCase(java.util.Locale.ROOT));
            row.put("default", key.hasDefault() ? ConfigDef.convertToString(key.defaultValue, key.type) : null);
            row.put("allowed", key.validator == null ? "" : key.validator.toString());
            row.put("internal", key.internalConfig);
            if (kind.equals("broker") || kind.equals("dynamic")) {
                row.put("update", updates.getOrDefault(key.name, "read-only"));
            }
        }
        return table;
    }

    private static ConfigDef definitionOf(String kind) {
        return switch (kind) {
            case "broker", "dynamic" -> KafkaConfig.configDef();
            case "topic" -> LogConfig.configDefCopy();
            case "group" -> GroupConfig.CONFIG_DEF;
            case "metrics" -> ClientMetricsConfigs.configDef();
            default -> throw new IllegalArgumentException(kind);
        };
    }

    private static ArrayNode accounts(JsonNode question) {
        String kind = question.get("kind").asText();
        Map<String, String> base = texts(question.get("base"));
        ArrayNode accounts = JSON.createArrayNode();
        for (JsonNode one : question.get("cases")) {
            ObjectNode account = accounts.addObject();
            try {
                judge(kind, base, texts(one), account);
            } catch (RuntimeException refusal) {
                account.removeAll();
                account.put("refused", String.valueOf(refusal.getMessage()));
            }
        }
        return accounts;
    }

    private static void judge(String kind, Map<String, String> base, Map<String, String> given, ObjectNode account) {
        switch (kind) {
            case "broker" -> {
                Map<String, String> all = new HashMap<>(base);
                all.putAll(given);
                KafkaConfig config = new KafkaConfig(all, false);
                config.validateCordonedLogDirs();
                tell(config, definitionOf(kind), given, account.putObject("values"));
                ObjectNode topics = account.putObject("topics");
                config.extractLogConfigMap().forEach((name, value) -> topics.put(name, text(name, value)));
            }
            case "dynamic" -> {
                KafkaConfig config = new KafkaConfig(base, false);
                config.dynamicConfig().initialize(scala.Option.empty());
                config.dynamicConfig().validate(properties(given), true);
            }
            default -> {
                KafkaConfig broker = new KafkaConfig(base, false);
                ConfigResource.Type type = switch (kind) {
                    case "topic" -> ConfigResource.Type.TOPIC;
                    case "group" -> ConfigResource.Type.GROUP;
                    default -> ConfigResource.Type.CLIENT_METRICS;
                };
                ControllerConfigurationValidator validator = new ControllerConfigurationValidator(broker);
                validator.validate(new ConfigResource(type, "orders"), given, Map.of());
                AbstractConfig parsed = new AbstractConfig(definitionOf(kind), given, false);
                tell(parsed, definitionOf(kind), given, account.putObject("values"));
            }
        }
    }

    private static void tell(AbstractConfig config, ConfigDef definition, Map<String, String> given, ObjectNode into) {
        for (String name : given.keySet()) {
            ConfigKey key = definition.configKeys().get(name);
            if (key != null) {
                into.put(name, plain(config.values().get(name), key.type));
            }
        }
    }

    private static String text(String topicConfig, Object value) {
        return plain(value, LogConfig.configType(topicConfig).orElse(Type.STRING));
    }

    /** As DescribeConfigs shows it; a password too. */
    private static String plain(Object value, Type type) {
        if (value instanceof org.apache.kafka.common.config.types.Password secret) {
            return secret.value();
        }
        return value instanceof List<?> || !(value instanceof String) ? ConfigDef.convertToString(value, type) : (String) value;
    }

    private static Map<String, String> texts(JsonNode object) {
        Map<String, String> texts = new HashMap<>();
        object.properties().forEach(field -> texts.put(field.getKey(), field.getValue().asText()));
        return texts;
    }

    private static Properties properties(Map<String, String> texts) {
        Properties properties = new Properties();
        properties.putAll(texts);
        return properties;
    }
}
