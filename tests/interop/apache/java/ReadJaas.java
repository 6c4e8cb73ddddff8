import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Map;
import java.util.TreeMap;

import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.security.JaasContext;

/** What Apache's clients read in sasl.jaas.config: for each line in base64, a line of the options, or "!" where it is refused. */
public class ReadJaas {
    public static void main(String[] arguments) throws IOException {
        BufferedReader questions = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String question = questions.readLine(); question != null; question = questions.readLine())
            System.out.println(options(new String(Base64.getDecoder().decode(question), StandardCharsets.UTF_8)));
    }

    private static String options(String text) {
        try {
            Map<String, ?> found =
                JaasContext.loadClientContext(Map.of("sasl.jaas.config", new Password(text)))
                    .configurationEntries().get(0).getOptions();
            StringBuilder line = new StringBuilder("=");
            for (Map.Entry<String, ?> option : new TreeMap<>(found).entrySet()) {
                byte[] value = option.getValue().toString().getBytes(StandardCharsets.UTF_8);
                line.append(' ').append(option.getKey()).append(':').append(Base64.getEncoder().encodeToString(value));
            }
            return line.toString();
        } catch (RuntimeException refused) {
            return "!";
        }
    }
}
