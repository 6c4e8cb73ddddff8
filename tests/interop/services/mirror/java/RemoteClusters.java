import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeSet;
import org.apache.kafka.connect.mirror.RemoteClusterUtils;

/** Prints what MirrorMaker's client library finds on a target cluster. Arguments: address, source alias, group. */
public final class RemoteClusters {
    public static void main(String[] arguments) throws Exception {
        Map<String, Object> target = new HashMap<>(Map.of("bootstrap.servers", arguments[0]));
        String source = arguments[1];
        System.out.println("upstream " + new TreeSet<>(RemoteClusterUtils.upstreamClusters(target)));
        System.out.println("hops " + RemoteClusterUtils.replicationHops(target, source));
        System.out.println("checkpoints " + new TreeSet<>(RemoteClusterUtils.checkpointTopics(target)));
        RemoteClusterUtils.translateOffsets(target, source, arguments[2], Duration.ofSeconds(60))
            .forEach((partition, offset) ->
                System.out.println("offset " + partition + " " + offset.offset() + " " + offset.metadata()));
    }
}
