"""The commands and options of rpk, kafkactl and Apache Kafka's scripts, and what each is in logctl.

A row is used only after the parser has refused a word (`misuse.py`), so no row can hide a word of logctl. A row with a
text replaces the word. That is allowed only where both words mean the same: a command that changes the cluster with
other defaults, such as a reset that is a dry run in the other tool, has an `Advice` instead, and nothing runs.
"""

from __future__ import annotations

from itertools import product
from typing import Final, NamedTuple


class Advice(NamedTuple):
    """The word is refused with this hint."""

    hint: str


class Unneeded(NamedTuple):
    """The option has no effect on the result, and is dropped."""

    takes_value: bool


Meaning = str | Advice | Unneeded


def _use(*commands: str) -> Advice:
    return Advice("use " + ", or ".join(f"`logctl {command}`" for command in commands))


_BROKERS: Final = "use --bootstrap-server HOST:PORT instead"
_RESET: Final = _use("group reset GROUP --topic TOPIC --to-earliest")
_BY_TOPIC: Final = _use("reassign plan --topic TOPIC --to-brokers LIST")
_TRIM: Final = _use("topic trim TOPIC --before-offset OFFSET")
_REVOKE: Final = _use("acl revoke")

_ROWS: Final[dict[str, Meaning]] = {
    # Nouns.
    "version": "--version",
    "topics": "topic",
    "groups|consumer-group|consumer-groups|cg": "group",
    "acls|access-control-list": "acl",
    "quotas": "quota",
    "users": "user",
    "configs": "config",
    "partitions": "partition",
    "broker|brokers|nodes": "node",
    "transaction|transactions": "txn",
    "connectors": "connector",
    "schemas": "schema",
    "log-dirs|logdirs": "logdir",
    "contexts": "context",
    "playbooks": "playbook",
    "services": "service",
    "dashboard|ui|tui": "dash",
    "security acl": "acl",
    "security user": "user",
    "security": _use("acl", "user", "tls"),
    "cluster logdirs": "logdir",
    "cluster txn": "txn",
    "cluster quotas": "quota",
    # The usual verbs, where a released command has another verb.
    **{
        f"{noun} describe": f"{noun} show"
        for noun in ("audit", "context", "metrics", "playbook", "reassign", "reassign throttle", "schema")
    },
    "context create": "context add",
    "context delete": "context remove",
    "connect plugin delete": "connect plugin remove",
    # Topics and records.
    "topic consume": "record consume",
    "topic consume -o|--offset": Advice("give the start with --from: beginning, end, an offset, -N or a time"),
    "topic consume -f": Advice("give an output template with --format, or wait for new records with --follow"),
    "topic produce": "record produce",
    "topic produce -Z|--tombstone": _use("record produce TOPIC --tombstones", "record produce TOPIC --null-value TEXT"),
    "topic alter-config": "topic alter",
    "topic trim-prefix|delete-records": _TRIM,
    "topic truncate|purge|empty": _use("topic trim TOPIC --to-latest"),
    "topic compact": _use("compact trigger TOPIC", "topic alter TOPIC --config cleanup.policy=compact"),
    "topic reassign|move": _BY_TOPIC,
    "topic config|configs": _use("config list --topic TOPIC", "config set --topic TOPIC NAME=VALUE"),
    "topic offsets": "record offsets",
    "topic lag|consumers|groups": _use("group lag --topic TOPIC"),
    "topic describe-storage": _use("topic size TOPIC", "tier status TOPIC"),
    "topic analyze": _use("topic describe TOPIC", "dash topics"),
    "topic create|alter -p": "--partitions",
    "topic create|alter -r|--replicas": "--replication-factor",
    "topic create|alter -c|--topic-config": "--config",
    "topic create -d": "--dry-run",
    "topic alter -s|--set": "--config",
    "topic alter -d|--delete": "--delete-config",
    "topic alter --append|--subtract": _use("config append --topic TOPIC", "config subtract --topic TOPIC"),
    "topic add-partitions -n|--num": Advice("give the new total: `logctl topic alter TOPIC --partitions N`"),
    "topic|group delete -r|--regex": Advice("use --matching, which takes a shell pattern such as 'test-*'"),
    "topic list -i|--internal": Unneeded(takes_value=False),
    "topic list -d|--detailed": _use("partition list"),
    "topic describe -p|--print-partitions|-s|--print-summary": Unneeded(takes_value=False),
    "topic describe -a|-c|--print-all|--print-configs|--all-configs": _use("config list --topic TOPIC --all"),
    "topic describe --partition-size-limit-per-response": Unneeded(takes_value=True),
    "record consume --num": "--max-messages",
    "record consume --partitions": "--partition",
    "record consume --read-committed": "--isolation read_committed",
    "record consume -r|--regex": Advice("use --include REGEX in place of the topic's name"),
    "record consume --tail": Advice("use --from -N for the last N records of each partition"),
    "record consume --from-timestamp|--to-timestamp": Advice("give the time to --from or --to"),
    "record consume -k|--print-keys|-t|--print-timestamps|--print-headers": Advice("use --format '%D %k %s %h\\n'"),
    "record consume -e|--exit|--skip-message-on-error": Unneeded(takes_value=False),
    "record produce -v|--value": Advice("give the values on stdin, one a line"),
    "record produce -f|--format": Advice(
        "each input line is a value; for '%k %v\\n' use --key-separator ' ', and for headers or partitions use --json"
    ),
    "record produce -S|--separator": "--key-separator",
    "record produce --sync": Unneeded(takes_value=False),
    "record produce --batch-size|--max-partition-memory-bytes|--max-memory-bytes|--message-send-max-retries"
    "|--retry-backoff-ms|--request-timeout-ms|--max-block-ms|--metadata-expiry-ms|--socket-buffer-size": Unneeded(True),
    # Groups.
    "group seek|reset-offsets": _RESET,
    "group offset-delete": _use("group delete-offsets GROUP --topic TOPIC"),
    "group offsets": "group lag",
    "group lag|describe|members --all": "--all-groups",
    "group list -s|--states": "--state",
    "group reset|delete-offsets|lag -t": "--topic",
    "group reset --oldest": "--to-earliest",
    "group reset --newest": "--to-latest",
    "group reset --to": Advice("use --to-earliest, --to-latest, --to-offset or --to-datetime"),
    "group reset --to-group": _use("group clone-offsets FROM TO"),
    "group list|describe -t|-l|--only-with-lag|--print-lag-per-topic": _use("group lag"),
    # ACLs, quotas and users.
    "acl add|create": "acl grant",
    "acl delete|remove|rm": _REVOKE,
    "acl describe": "acl list",
    "acl allow|deny": _use("acl grant --principal User:NAME", "acl grant --deny-principal User:NAME"),
    "acl grant|revoke|list|explain -p": "--principal",
    "acl grant|revoke -t": "--topic",
    "acl grant|revoke -g": "--group",
    "acl grant|revoke -a|--allow|--deny": Advice("--principal allows, and --deny-principal denies"),
    "acl grant|revoke -d": Advice("use --deny-principal to deny, or --dry-run to preview"),
    "quota delete|remove|rm": _use("quota unset LIMIT --user USER"),
    "quota alter|add|create": _use("quota set LIMIT=VALUE --user USER", "quota unset LIMIT --user USER"),
    "user update": "user alter",
    "user describe": "user list",
    "user create|alter|delete -m": "--mechanism",
    "user create|alter -i": "--iterations",
    # Brokers and partitions.
    "rebalance|balance": _use("reassign plan --balance bytes", "partition elect --preferred --all"),
    "reassign generate": _BY_TOPIC,
    "leader-election": _use("partition elect --preferred --all"),
    "cluster metadata|status|describe": "cluster info",
    "cluster brokers|nodes": _use("node list", "node decommission NODE"),
    "cluster maintenance": _use("node demote NODE", "node drain NODE"),
    "cluster config": _use("config list --broker-defaults", "config set --broker-defaults NAME=VALUE"),
    "cluster loggers": _use("config list --broker-logger BROKER"),
    "cluster self-test": _use("record perf"),
    "cluster partitions list": "partition list",
    "cluster partitions move-status": "reassign status",
    "cluster partitions move-cancel": _use("reassign cancel"),
    "cluster partitions transfer-leadership": _use("partition transfer-leader"),
    "cluster partitions unsafe-recover": _use("partition elect --unclean"),
    "cluster partitions": _use("reassign plan", "partition list"),
    "cluster health -e|--exit-when-healthy": Advice("use --wait DURATION"),
    "cluster quorum --human-readable": Unneeded(takes_value=False),
    "container": _use("up", "down"),
    # Services.
    "connect list|ls|describe": _use("connector list", "service list"),
    "connect status|create|delete|pause|resume|restart": _use("connector --help", "service list"),
    "registry subject|schema|list|ls": _use("schema list", "schema show SUBJECT", "schema register SUBJECT FILE"),
    "registry compatibility-level|mode": _use("schema settings", "schema compatibility", "schema mode"),
    "sql list|ls": "sql query list",
    "sql describe|apply|pause|resume|restart|terminate": _use("sql query --help"),
    "service run|start": _use("service connect run", "service registry run", "service flink run", "sql run"),
    "generate shell-completion": "completion",
    "generate": _use("metrics setup", "completion"),
    # Contexts.
    "profile list": "context list",
    "profile use": "context use",
    "profile print|current": "context show",
    "profile": _use("context --help"),
    "config get-contexts": "context list",
    "config use-context": "context use",
    "config current-context|view": "context show",
    # kafkactl puts the verb first. Its changes have other defaults and flags (-v is a dry run), so none of them runs.
    "get|list topics|topic": "topic list",
    "get|list consumer-groups|cg|groups": "group list",
    "get|list brokers|nodes": "node list",
    "get|list acl|acls|access-control-list": "acl list",
    "get|list users|user": "user list",
    "describe topic": "topic describe",
    "describe consumer-group|cg|group": "group describe",
    "describe broker|node": "node describe",
    "describe user": "user list",
    "create acl|access-control-list": _use("acl grant"),
    "create consumer-group|cg": _RESET,
    "alter|edit broker": _use("config set --broker BROKER NAME=VALUE"),
    "alter|edit partition": _use("reassign move TOPIC:PARTITION --to BROKERS"),
    "clone consumer-group|cg": _use("group clone-offsets FROM TO"),
    "delete acl|access-control-list": _REVOKE,
    "delete records": _TRIM,
    "delete consumer-group-offset|cgo|offset": _use("group delete-offsets GROUP --topic TOPIC"),
    "reset consumer-group-offset|cgo|offset": _RESET,
    # Options of every command that has the replacement.
    "--producer-property|--consumer-property": "--command-property",
    "--producer.config|--consumer.config|--admin.config": "--command-config",
    "--force|--no-confirm": "--yes",
    "--dry|--validate-only": "--dry-run",
    "--verbose": "--output wide",
    "--format": "--output",
    "--brokers": "--bootstrap-server",
    "--profile": "--context",
    "-w": Advice("use --watch DURATION"),
    "--zookeeper|--broker-list": Advice(_BROKERS),
    "--bootstrap-controller": Advice(f"{_BROKERS}: brokers forward requests to the controller"),
}
KNOWN_WORDS: Final[dict[tuple[str, ...], Meaning]] = {
    words: meaning
    for row, meaning in _ROWS.items()
    for words in product(*(alternatives.split("|") for alternatives in row.split()))
}
"""The words of a command, or a command and one of its options -> the meaning. A nested command is named without its
parent: `connect list`. An option after a borrowed command is refused although logctl has an option of that name."""

SYNONYMS: Final = {
    "delete": ("rm", "remove", "del", "drop", "destroy"),
    "describe": ("show", "get", "info", "inspect", "view"),
    "create": ("new", "add", "make"),
    "alter": ("edit", "update", "modify", "change", "set"),
    "list": ("all", "ls"),
    "consume": ("read", "tail", "cat", "consumer"),
    "produce": ("write", "send", "producer"),
}
"""Verb -> other words for it, which lead to the verb below any noun."""
