import java.io.IOException;
import java.io.InputStream;
import java.net.Authenticator;
import java.net.PasswordAuthentication;
import java.net.URI;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Properties;

/**
 * Runs a Connect worker whose converters log in to one schema registry, unless their connector has a login of its own.
 *
 * <p>A connector that names a converter inherits no converter settings from the worker. Converters use Java's HTTP
 * client, which asks the default Authenticator when a server demands a login.
 *
 * <p>Arguments: the file of the registry's client properties, the worker's main class, and that class's arguments.
 */
public class RegistryLogin extends Authenticator {
    private final Path file;

    private RegistryLogin(Path file) {
        this.file = file;
    }

    public static void main(String[] arguments) throws Exception {
        Authenticator.setDefault(new RegistryLogin(Path.of(arguments[0])));
        Object workerArguments = Arrays.copyOfRange(arguments, 2, arguments.length);
        Class.forName(arguments[1]).getMethod("main", String[].class).invoke(null, workerArguments);
    }

    /** Reads the file each time: the registry may start after the worker, or move to another port. */
    @Override
    protected PasswordAuthentication getPasswordAuthentication() {
        URL asking = getRequestingURL();
        if (getRequestorType() != RequestorType.SERVER || asking == null) {
            return null;
        }
        Properties properties = new Properties();
        try (InputStream input = Files.newInputStream(file)) {
            properties.load(input);
            String[] login = properties.getProperty("basic.auth.user.info", "").split(":", 2);
            for (String url : properties.getProperty("schema.registry.url", "").split(",")) {
                if (login.length == 2 && origin(URI.create(url.strip()).toURL()).equals(origin(asking))) {
                    return new PasswordAuthentication(login[0], login[1].toCharArray());
                }
            }
        } catch (IOException | IllegalArgumentException error) {
            System.out.println("WARN Cannot read the schema registry's login from " + file + ": " + error);
        }
        return null;
    }

    private static String origin(URL url) {
        String host = url.getHost().equalsIgnoreCase("localhost") ? "127.0.0.1" : url.getHost().toLowerCase();
        return url.getProtocol() + "://" + host + ":" + (url.getPort() < 0 ? url.getDefaultPort() : url.getPort());
    }
}
