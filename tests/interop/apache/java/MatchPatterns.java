import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;

/** For each line {"pattern": ..., "texts": [...]} a line {"matches": [true, false, ...]}. */
public final class MatchPatterns {
    public static void main(String[] args) throws IOException {
        ObjectMapper json = new ObjectMapper();
        BufferedReader questions = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = questions.readLine(); line != null; line = questions.readLine()) {
            JsonNode question = json.readTree(line);
            Pattern pattern = Pattern.compile(question.get("pattern").asText());
            ObjectNode answer = json.createObjectNode();
            ArrayNode matches = answer.putArray("matches");
            question.get("texts").forEach(text -> matches.add(pattern.matcher(text.asText()).matches()));
            System.out.println(answer);
        }
    }
}
