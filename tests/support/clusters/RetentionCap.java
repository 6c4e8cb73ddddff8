import java.util.Map;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.server.policy.AlterConfigPolicy;
import org.apache.kafka.server.policy.CreateTopicPolicy;

/** A site's policy: no topic keeps records for more than 30 days. */
public class RetentionCap implements CreateTopicPolicy, AlterConfigPolicy {
    private static final long LONGEST_MS = 30 * 86_400_000L;

    private static void check(Map<String, String> configs) {
        String value = configs.get("retention.ms");
        if (value != null && Long.compareUnsigned(Long.parseLong(value), LONGEST_MS) > 0) {
            throw new PolicyViolationException("retention.ms must be at most 30 days");
        }
    }

    @Override
    public void validate(CreateTopicPolicy.RequestMetadata request) {
        check(request.configs());
    }

    @Override
    public void validate(AlterConfigPolicy.RequestMetadata request) {
        check(request.configs());
    }

    @Override
    public void configure(Map<String, ?> configs) {}

    @Override
    public void close() {}
}
