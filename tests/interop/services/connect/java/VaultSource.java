import java.io.File;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.errors.ConnectException;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;

/** A source with a PASSWORD setting of a harmless name. Its tasks fail while a file exists, and quote their secrets. */
public class VaultSource extends SourceConnector {
    private Map<String, String> settings;

    public String version() { return "1"; }
    public void start(Map<String, String> given) { settings = given; }
    public void stop() {}
    public Class<? extends Task> taskClass() { return VaultTask.class; }
    public List<Map<String, String>> taskConfigs(int count) { return Collections.nCopies(count, settings); }

    public ConfigDef config() {
        ConfigDef.Validator refuseAtSign = (name, value) -> {
            if (value != null && value.toString().endsWith("@")) throw new ConfigException(name, value, "no host");
        };
        return new ConfigDef()
            .define("combination", ConfigDef.Type.PASSWORD, null, ConfigDef.Importance.HIGH, "Opens the vault.")
            .define("vault.url", ConfigDef.Type.STRING, null, refuseAtSign, ConfigDef.Importance.HIGH, "The address.")
            .define("broken.while", ConfigDef.Type.STRING, "", ConfigDef.Importance.LOW, "A file.");
    }

    public static class VaultTask extends SourceTask {
        private Map<String, String> settings;

        public String version() { return "1"; }
        public void stop() {}

        public void start(Map<String, String> given) {
            settings = given;
            check();
        }

        public List<SourceRecord> poll() throws InterruptedException {
            Thread.sleep(50);
            check();
            return null;
        }

        private void check() {
            if (new File(settings.getOrDefault("broken.while", "")).exists()) {
                String reason = settings.get("vault.url") + " refused " + settings.get("combination");
                throw new ConnectException("cannot open", new IllegalStateException(reason));
            }
        }
    }
}
