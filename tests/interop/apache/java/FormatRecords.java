import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.HexFormat;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.MessageFormatter;
import org.apache.kafka.common.serialization.Deserializer;

/** Reads lines of a class, a key and a value; prints what that formatter or deserializer makes of them. All in hex. */
public class FormatRecords {
    public static void main(String[] args) throws Exception {
        HexFormat hex = HexFormat.of();
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = lines.readLine()) != null; ) {
            String[] words = line.split(" ");
            byte[] key = hex.parseHex(words[1]);
            byte[] value = words[2].equals("null") ? null : hex.parseHex(words[2]);
            Object reader = Class.forName(words[0]).getConstructor().newInstance();
            ByteArrayOutputStream printed = new ByteArrayOutputStream();
            PrintStream stream = new PrintStream(printed, true, "UTF-8");
            if (reader instanceof MessageFormatter formatter) {
                formatter.writeTo(new ConsumerRecord<>("topic", 0, 0, key, value), stream);
            } else {
                stream.print(((Deserializer<?>) reader).deserialize("topic", value));
            }
            System.out.println(hex.formatHex(printed.toByteArray()));
        }
    }
}
