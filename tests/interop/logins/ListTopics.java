import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;

/** For each line of client properties in JSON: the topics that the Java admin client sees, or its error. */
public final class ListTopics {
    private ListTopics() {}

    public static void main(String[] args) throws Exception {
        ObjectMapper json = new ObjectMapper();
        PrintStream out = System.out;
        System.setOut(System.err);
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            try (Admin admin = Admin.create(json.readValue(line, Properties.class))) {
                out.println(json.writeValueAsString(Map.of("topics", admin.listTopics().names().get())));
            } catch (ExecutionException failure) {
                out.println(json.writeValueAsString(Map.of("error", failure.getCause().toString())));
            }
        }
    }
}
