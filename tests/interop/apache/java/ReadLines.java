import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;

import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.tools.LineMessageReader;

/**
 * What kafka-console-producer's reader makes of inputs, without a cluster. Each line asks about one: the input in base64,
 * then properties as name=value, between tabs. Its answer is one line: a record is "key,value,header=value...", each in
 * base64, or "-" for null; an error ends the line with "!".
 */
public class ReadLines {
    public static void main(String[] arguments) throws IOException {
        BufferedReader questions = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String question = questions.readLine(); question != null; question = questions.readLine())
            System.out.println(String.join(" ", records(question.split("\t"))));
    }

    private static List<String> records(String[] words) {
        Map<String, String> properties = new HashMap<>(Map.of("topic", "any"));
        for (int at = 1; at < words.length; at++) {
            String[] pair = words[at].split("=", 2);
            properties.put(pair[0], pair[1]);
        }
        LineMessageReader reader = new LineMessageReader();
        reader.configure(properties);
        List<String> found = new ArrayList<>();
        try {
            byte[] input = Base64.getDecoder().decode(words[0]);
            Iterator<ProducerRecord<byte[], byte[]>> records = reader.readRecords(new ByteArrayInputStream(input));
            while (records.hasNext()) {
                ProducerRecord<byte[], byte[]> record = records.next();
                List<String> fields = new ArrayList<>(List.of(text(record.key()), text(record.value())));
                for (Header header : record.headers())
                    fields.add(text(header.key().getBytes(StandardCharsets.UTF_8)) + ":" + text(header.value()));
                found.add(String.join(",", fields));
            }
        } catch (RuntimeException failure) {
            found.add("!");
        }
        return found;
    }

    private static String text(byte[] bytes) {
        return bytes == null ? "-" : "'" + Base64.getEncoder().encodeToString(bytes);
    }
}
