"""The commands of the property test. A new change gets a line in EXAMPLES, or a reason in LEFT_OUT."""

import re

EXAMPLES = (
    "config set --topic orders retention.ms=7d max.message.bytes=2MiB",
    "config set --broker 1 log.retention.ms=9d",
    "config unset --broker 1 log.retention.ms",  # or moves away from this broker would be refused
    "config set --group billing consumer.session.timeout.ms=50000",
    "config unset --topic orders retention.ms",
    "config append --topic prices cleanup.policy=delete",
    "config subtract --topic prices cleanup.policy=delete",
    "compact trigger prices",
    "compact trigger --matching '*s'",
    "topic alter --matching '*s' --config segment.ms=2d",
    "config unset --topics-matching 'o*' segment.ms",
    "group reset billing --topics-matching '*s' --to-latest",
    "group reset billing --topic orders --to-offset 2",
    "group clone-offsets billing shipping",
    "group delete-offsets billing --topic orders:0",
    "group delete-offsets shipping --topics-matching 'o*'",
    "group delete shipping",
    "stream reset billing --input-topic orders --to-latest",
    "acl grant --principal User:alice --operation read --topic orders --pattern literal",
    "acl preset producer --principal User:alice --topic orders",
    "acl preset consumer --principal User:bob --topic orders --group billing",
    "acl preset streams billing --principal User:bob --input-topic orders --output-topic prices",
    "acl preset team --principal User:bob",
    "acl revoke --principal User:alice --topic orders",
    "acl import acls.yaml",
    "quota set --user alice producer_byte_rate=1MiB --allow quota-without-logins",
    "quota set --ip 127.0.0.9 connection_creation_rate=100",
    "quota unset --user alice consumer_byte_rate",
    "quota import quotas.yaml",
    "user create bob --password env:PASSWORD --mechanism SCRAM-SHA-512",
    "user alter alice --password env:PASSWORD --iterations 5000",
    "user delete bob --revoke",
    "reassign move orders:0 --to 3,1 --throttle 1GiB",
    "reassign rollback last",
    "reassign move orders:0 --to 2,1",
    "partition elect orders --preferred",
    "partition transfer-leader orders:1 --to 3",
    "node demote 3",
    "node drain 3",
    "node undrain 3",
    "reassign execute --replace 1=3 --batch 1",
    "node fill 1",
    "reassign execute --topic orders --to-brokers 1,2",
    "reassign execute --balance replicas",
    "config set --topic orders leader.replication.throttled.replicas=0:1",
    "reassign throttle clear --all",
    "config set --broker 1 leader.replication.throttled.rate=1GiB",
    "reassign throttle clear --all",
    "topic trim prices --before-offset 1",
    "topic trim --matching '*s' --before-offset 3",
    "reassign move --matching '*s' --to 3,1",
    "topic alter prices --replication-factor 3",
    "topic alter prices --replication-factor 2",
    "topic alter orders --partitions 3 --config retention.ms=7d",
    "topic alter prices --partitions 2 --allow keys-split",
    "topic create events --partitions 2 --replication-factor 2 --config retention.ms=7d",
    "topic clone orders orders-v2",
    "topic delete orders-v2 prices",
    "state apply state.yaml --delete --on-drift revert",
)
"""In this order, each command has something to do. Random runs vary the commands with ALTERNATIVES."""

PREPARATIONS = {
    # Apache's script alone changes the preferred leader without an election.
    "partition elect orders --preferred": (
        "apache kafka-reassign-partitions.sh --execute --reassignment-json-file reordered.json"
    ),
}
"""Example -> the command that gives the example something to do."""

FILES = {
    "reordered.json": '{"version": 1, "partitions": [{"topic": "orders", "partition": 0, "replicas": [1, 2]}]}',
    "acls.yaml": """
acls:
- {principal: "User:alice", resource_type: topic, resource_name: orders, operation: describe}
- {principal: "User:bob", resource_type: group, resource_name: billing, operation: read, permission: deny}
""",
    "quotas.yaml": """
quotas:
- {user: alice, limits: {producer_byte_rate: 3000000}}
- {user: bob, client_id: shop, limits: {consumer_byte_rate: 4000000}}
""",
    "state.yaml": """
owner: shop
scope: {topics: [orders*, events, prices], acls: ["*"], quotas: ["*"]}
topics:
- {name: orders, partitions: 4, replication_factor: 2, configs: {segment.ms: 3d}}
- {name: prices, partitions: 2, replication_factor: 3, configs: {cleanup.policy: compact}}
acls:
- {principal: "User:bob", resource_type: topic, resource_name: orders, operation: write}
quotas:
- {user: alice, limits: {consumer_byte_rate: 6000000}}
""",
}

ALTERNATIVES = (
    ("orders", "prices", "events", "orders-v2"),
    ("orders:0", "orders:1", "prices:0", "events:1", "orders:9"),
    ("'*s'", "'o*'", "'[ep]*'", "'none*'"),
    ("billing", "shipping"),
    ("alice", "bob"),
    ("1", "2", "3"),
    ("3,1", "2,1", "1,2", "2", "3,2,1", "1,1", "1,9"),
    ("--broker 1", "--broker 2", "--broker-defaults"),
    ("--partitions 3", "--partitions 4", "--partitions 0", "--partitions 3 --replication-factor 3"),
    ("retention.ms=7d", "retention.ms=30d", "segment.ms=2d", "cleanup.policy=compact", "segment.bytes=5", "no.such=5"),
    ("retention.ms", "cleanup.policy", "segment.ms retention.ms"),
    ("cleanup.policy=delete", "cleanup.policy=compact", "cleanup.policy=shred"),
    ("9d", "20d", "soon"),
    ("--to-offset 2", "--to-offset 999", "--to-earliest", "--to-latest", "--shift-by -1", "--by-duration 1d"),
    ("--before-offset 1", "--before-offset 3", "--before-offset 999", "--to-latest"),
    ("--principal", "--deny-principal", "--host 127.0.0.9 --principal"),
    ("preset producer", "preset producer --remove", "preset producer --transactional-id payments"),
    ("read", "write", "describe", "all", "fly"),
    ("literal", "prefixed"),
    ("--user alice", "--user bob", "--user alice --client shop", "--client shop", "--user bob --client-defaults"),
    ("producer_byte_rate", "consumer_byte_rate"),
    ("1MiB", "5MiB", "-5"),
    ("SCRAM-SHA-512", "SCRAM-SHA-256"),
    ("5000", "8192", "10"),
    ("--throttle 1GiB", "--throttle none", "--throttle auto"),
    ("--replace 1=3", "--replace 3=2", "--drain 2", "--balance replicas", "--leaders"),
    ("state.yaml --delete", "state.yaml"),
)
"""Phrases that may replace each other. There are few names, so that changes collide, and some values are invalid."""

LEFT_OUT = {
    "changes processes or machines": (
        "node start", "node restart", "node decommission", "node switch-engine", "node upgrade", "node secure",
        "node install", "node renew-certificates", "cluster quorum-add", "cluster quorum-remove",
        "cluster quorum-recover", "node stop",
    ),
    "changes what the cluster can do in later runs": (
        "cluster feature-upgrade", "cluster feature-downgrade", "cluster feature-disable", "audit",
    ),
    "needs work in progress, but states are compared at rest": (
        "reassign cancel", "reassign throttle set", "compact restore", "group remove-members", "txn abort",
        "txn terminate",
    ),
    "the reader compares no records; integration/admin/test_record_copy.py checks the laws": ("record copy",),
    "the reader compares no records; promises/test_erase_key.py checks the result": ("compact erase-key",),
    "needs a second log directory": ("logdir move",),
    "needs a login": ("token",),
    "needs a store": ("tier", "backup"),
    "changes a service": ("connector", "mirror", "query", "schema"),
}  # fmt: skip
"""Changes and whole nouns without an example, by reason."""

_CHOICES = {phrase: phrases for phrases in ALTERNATIVES for phrase in phrases}
_PHRASE = re.compile(rf"(?<![\w.-])({'|'.join(map(re.escape, sorted(_CHOICES, key=len, reverse=True)))})(?![\w.-])")


def varied(text, random):
    """Return a command or a file in which some phrases are replaced by alternatives."""
    return _PHRASE.sub(lambda found: random.choice(_CHOICES[found[0]]) if random.random() < 0.4 else found[0], text)
