import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Properties;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.ConfigurationUtils;
import org.apache.flink.configuration.TaskManagerOptions;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.table.gateway.rest.SqlGatewayRestEndpoint;
import org.apache.flink.table.gateway.service.SqlGatewayServiceImpl;
import org.apache.flink.table.gateway.service.context.DefaultContext;
import org.apache.flink.table.gateway.service.session.SessionManager;

/**
 * A Flink cluster and its SQL gateway in one JVM. Flink's own gateway starts a cluster for each job, and cannot list
 * those jobs. Arguments: a properties file of Flink's settings, and the gateway's port.
 */
public class LocalFlink {
    private static final String LOOPBACK = "127.0.0.1";

    public static void main(String[] arguments) {
        try {
            Properties properties = new Properties();
            try (Reader reader = Files.newBufferedReader(Path.of(arguments[0]))) {
                properties.load(reader);
            }
            Configuration settings = ConfigurationUtils.createConfiguration(properties);
            int clusterPort = startCluster(settings);
            int gatewayPort = startGateway(settings, clusterPort, arguments[1]);
            System.out.println("READY gateway port " + gatewayPort + ", JobManager port " + clusterPort);
            Thread.currentThread().join();
        } catch (Throwable failure) {
            System.out.println("ERROR Flink did not start");
            failure.printStackTrace(System.out);
            Runtime.getRuntime().halt(1);
        }
    }

    private static int startCluster(Configuration settings) throws Exception {
        MiniCluster cluster = new MiniCluster(new MiniClusterConfiguration.Builder()
                .setConfiguration(new Configuration(settings))
                .setCommonBindAddress(LOOPBACK)
                .setNumTaskManagers(1)
                .setNumSlotsPerTaskManager(settings.get(TaskManagerOptions.NUM_TASK_SLOTS))
                .build());
        cluster.start();
        // Closing the cluster closes the sinks, which abort their open transactions.
        Runtime.getRuntime().addShutdownHook(new Thread(() -> cluster.closeAsync().join()));
        new Thread(() -> replaceFailedTaskManagers(cluster), "TaskManager watcher").start();
        return cluster.getRestAddress().get().getPort();
    }

    /** A fatal error of one task ends the TaskManager, but not the JVM. Jobs go on from their checkpoints. */
    private static void replaceFailedTaskManagers(MiniCluster cluster) {
        boolean wasConnected = false;
        while (true) {
            try {
                Thread.sleep(1000);
                boolean isConnected = cluster.requestClusterOverview().get().getNumTaskManagersConnected() > 0;
                if (wasConnected && !isConnected) {
                    System.out.println("WARN The TaskManager has ended; starting another");
                    cluster.startTaskManager();
                }
                wasConnected = isConnected;
            } catch (Exception failure) {
                if (!cluster.isRunning()) {
                    return;
                }
            }
        }
    }

    private static int startGateway(Configuration settings, int clusterPort, String port) throws Exception {
        Configuration ofSessions = new Configuration(settings);
        ofSessions.setString("execution.target", "remote");
        ofSessions.setString("rest.port", Integer.toString(clusterPort));
        SessionManager sessions = SessionManager.create(new DefaultContext(ofSessions, List.of()));
        sessions.start();
        Configuration ofEndpoint = new Configuration(settings);
        ofEndpoint.setString("rest.bind-port", port);
        SqlGatewayRestEndpoint endpoint = new SqlGatewayRestEndpoint(ofEndpoint, new SqlGatewayServiceImpl(sessions));
        endpoint.start();
        return endpoint.getServerAddress().getPort();
    }
}
