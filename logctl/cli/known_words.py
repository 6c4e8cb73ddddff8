"""The commands and options of rpk, kafkactl and Apache Kafka's scripts, and what each is in logctl.

A row is used only after the parser has refused a word (`misuse.py`), so no row can hide a word of logctl. A word is
replaced only where both words mean the same. Otherwise its row has an `Advice`, which guesses no argument, and nothing
runs.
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


class ByValue(NamedTuple):
    """The option's value decides. `cases`: a regular expression -> the new words, with its groups. `separator`: the
    value is a list, and each of its entries needs a case."""

    cases: dict[str, str]
    otherwise: str | Advice | None = None
    separator: str = ""


Meaning = str | Advice | Unneeded | ByValue


def _use(*commands: str) -> Advice:
    return Advice("use " + ", or ".join(f"`logctl {command}`" for command in commands))


def _each(option: str, entry: str = r"[^-].*") -> ByValue:
    """Return the row of an option whose value is a list with commas."""
    return ByValue({entry: rf"{option} \g<0>"}, option, ",")


_BROKERS: Final = "use --bootstrap-server HOST:PORT instead"
_RESET_OFFSET: Final = "reset consumer-group-offset|cgo|offset|offsets"
_ACL_LISTS: Final = ("--topic", "--group", "--transactional-id", "--operation", "--allow-host", "--deny-host")
_LIMITS: Final = ("producer-byte-rate", "consumer-byte-rate", "request-percentage", "controller-mutation-rate")
_REBALANCE: Final = _use("reassign plan --balance bytes", "partition elect --preferred --all")
_BY_TOPIC: Final = _use("reassign plan --topic TOPIC --to-brokers LIST")
_TRIM: Final = _use("topic trim TOPIC:PARTITION --before-offset OFFSET")
_OFFSET: Final = ByValue(
    {
        r"(json|yaml|csv|raw|value)": r"--output \1",
        r"(start|beginning|-?\d+|@\d{13})(:end)?": r"--from \1",
        r"@-(\d+[smh])(:end)?": r"--from \1",
        r"(\d+)[:-](\d+)": r"--from \1 --to \2",
        r":end|earliest|oldest": "--from beginning",
        r"end|latest|newest": "--from end --follow",
    },
    Advice("give the range with --from POSITION and --to POSITION: beginning, end, an offset or a time"),
)
_PARTITION_FAULTS: Final = {
    "--under-replicated": "--under-replicated-partitions",
    "--under-min-isr": "--under-min-isr-partitions",
    "--at-min-isr": "--at-min-isr-partitions",
    "--offline": "--unavailable-partitions",
}
"""An option of `partition list` -> the option of `topic describe` for the same fault."""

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
    "lag": "group lag",
    "health": "cluster health",
    "dashboard|ui|tui": "dash",
    "security acl": "acl",
    "security user": "user",
    "security": _use("acl", "user", "tls"),
    "cluster logdirs": "logdir",
    "cluster txn": "txn",
    "cluster quotas": "quota",
    # The usual verbs, where a command has another verb.
    **{
        f"{noun} describe": f"{noun} show"
        for noun in ("audit", "context", "metrics", "playbook", "reassign", "reassign throttle", "schema")
    },
    "context create": "context add",
    "context add --registry|--schema-registry|--schema-registry-url": Advice("use -X schema.registry.url=URL"),
    "context delete": "context remove",
    "connect plugin delete": "connect plugin remove",
    # Topics and records.
    "consume": "record consume",
    "consume -b": ByValue({r"([^-].*:\d+)": r"-b \1"}, "--from-beginning"),
    "consume -p|--partitions": _each("--partition"),
    "consume -o": _OFFSET,
    "consume -f": ByValue({r"(.*%.*)": r"--format \1"}),
    "produce": "record produce",
    "produce -H|--header": ByValue({r"([^:=]+):(.*)": r"--header \1=\2"}),
    "produce --null-value": ByValue({r"([^-].*)": r"--null-value \1"}, "--value= --null-value="),
    "topic consume": "record consume",
    "topic consume -p|--partitions": _each("--partition"),
    "topic consume -n|--num": ByValue({"0": ""}),
    "topic consume -o|--offset": _OFFSET,
    "topic consume -f|--format": ByValue(
        {
            r"((?:[^%]|%[tpok](?!\{))*)%v([^%{]*)": r"--format \1%s\2",
            r"json": "--output json",
            r"(.*%.*)": r"--format \1",
        },
    ),
    "topic produce": "record produce",
    "topic produce -Z|--tombstone": _use("record produce TOPIC --tombstones", "record produce TOPIC --null-value TEXT"),
    "topic alter-config": "topic alter",
    "topic delete-records": _TRIM,
    "topic trim-prefix": "topic trim",
    "topic trim-prefix -o|--offset": ByValue({r"(\d+)": r"--before-offset \1", "end": "--to-latest"}),
    "topic trim --offset": Advice("use --before-offset OFFSET, --before TIME or --to-latest"),
    "topic trim -p|--partition|--partitions": Advice("name a partition as TOPIC:PARTITION"),
    "topic truncate|purge|empty": "topic trim --to-latest",
    "topic compact": _use("compact trigger TOPIC", "topic alter TOPIC --config cleanup.policy=compact"),
    "topic reassign|move": _BY_TOPIC,
    "topic config|configs": _use("config list --topic TOPIC", "config set --topic TOPIC NAME=VALUE"),
    "topic offsets": "record offsets",
    "topic lag|consumers|groups": _use("group lag --topic TOPIC"),
    "topic describe-storage": "topic size",
    "topic list -r|--regex": Advice(
        "name the topics by a shell pattern such as 'ord*', or use `logctl topic list --filter re:REGEX`"
    ),
    "topic create --compact": "--config cleanup.policy=compact",
    "topic create|alter --retention": ByValue(
        {r"(\d+[a-z]+)": r"--config retention.ms=\1"}, Advice("give the retention a unit, as in 7d")
    ),
    "topic create|alter --retention-ms": ByValue({r"(-?\w+)": r"--config retention.ms=\1"}),
    "topic create|alter --rf|--replication": "--replication-factor",
    **{f"topic describe {short}": long for short, long in _PARTITION_FAULTS.items()},
    **{f"partition list {long}": short for short, long in _PARTITION_FAULTS.items()},
    **{
        f"topic list {short}|{long}": _use(f"topic describe {long}", f"partition list {short}")
        for short, long in _PARTITION_FAULTS.items()
    },
    "compact run|start|now|force": "compact trigger",
    "compact list|describe": "compact status",
    "compaction": "compact",
    "topic analyze": _use("topic stats TOPIC"),
    "topic create|alter -p": "--partitions",
    "topic create|alter -r|--replicas": "--replication-factor",
    "topic create|alter -c|--topic-config": "--config",
    "topic create -d": "--dry-run",
    "topic alter -s|--set": "--config",
    "topic alter -d|--delete": "--delete-config",
    "topic alter --append|--subtract": _use("config append --topic TOPIC", "config subtract --topic TOPIC"),
    "topic set-rf": _use("topic alter TOPIC --replication-factor N"),
    "topic add-partitions": "topic alter",
    "topic add-partitions -n|--num": Advice("give the new total: `logctl topic alter TOPIC --partitions N`"),
    "topic|group delete -r|--regex": Advice("use --matching, which takes a shell pattern such as 'test-*'"),
    "topic list -i|--internal": Unneeded(takes_value=False),
    "topic describe -p|--print-partitions|-s|--print-summary": Unneeded(takes_value=False),
    "topic describe -a|--print-all": "--usage",
    "topic describe -c|--print-configs|--all-configs": _use("config list --topic TOPIC --all"),
    "topic describe --partition-size-limit-per-response": Unneeded(takes_value=True),
    "record consume --num|--limit": "--max-messages",
    "record consume --partitions": "--partition",
    "record consume --read-committed": "--isolation read_committed",
    "record consume -r|--regex": Advice("use --include REGEX in place of the topic's name"),
    "record consume --since": Advice("use --from TIME, such as --from 1h"),
    "record consume --until": Advice("use --to TIME, such as --to 5m"),
    "record consume --tail": Advice("use --newest N, or --from -N for the last N records of each partition"),
    "record consume -k|--print-key|--print-keys": "--print key",
    "record consume -t|--print-timestamps": "--print timestamp",
    "record consume --print-headers": "--print headers",
    "record consume --print-partitions": "--print partition",
    "record consume --print-all": "--print partition,offset,timestamp,headers,key",
    "record consume --filter-key": ByValue({r"([^{]+)": r"--key \1"}, Advice("use --key-regex REGEX")),
    "record consume --meta-only": r"--format %t\t%p\t%o\t%D\t%k\n",
    "record consume --pretty-print": "--output json",
    "record consume --filter-header": "--header",
    "record consume --filter-value": Advice("use --search TEXT or --grep REGEX"),
    "record consume --key-encoding": "--key-format",
    "record consume --value-encoding": "--value-format",
    "record consume --use-schema-registry": "--decode",
    "record consume -e|--exit|--skip-message-on-error": Unneeded(takes_value=False),
    "record produce --key-encoding|--value-encoding": Advice("decode the data first, and give its bytes to --raw"),
    "record produce -P": "--partitioner",
    "record produce -v": "--value",
    "record produce -f|--format|--file": ByValue(
        {r"%k([^%{]+)%v\\n": r"--key-separator \1", r"([^-%][^%]*)": r"\1"},
        Advice("each input line is a value; for keys use --key-separator TEXT, and for headers or partitions --json"),
    ),
    "record produce -S|--separator": "--key-separator",
    "record produce --sync": Unneeded(takes_value=False),
    "record produce --batch-size|--max-partition-memory-bytes|--max-memory-bytes|--message-send-max-retries"
    "|--retry-backoff-ms|--request-timeout-ms|--max-block-ms|--metadata-expiry-ms|--socket-buffer-size": Unneeded(True),
    # Groups.
    "group seek": "group reset",
    "group seek --to-file": Advice("use --from-file FILE, with lines of topic,partition,offset"),
    "group reset-offsets": _use("group reset"),
    "group offset-delete": "group delete-offsets",
    "group offsets": "group lag",
    "group lag|describe|members --all": "--all-groups",
    "group list -s|--states": "--state",
    "group reset|delete-offsets|lag -t": "--topic",
    "group reset|delete-offsets|clone-offsets|lag --topics": _each("--topic", r"[^-:][^:]*"),
    "group reset|delete-offsets -p|--partition": Advice("name partitions with --topic TOPIC:PARTITION"),
    "group reset -e": "--execute",
    "group reset --offset": "--to-offset",
    "group reset --oldest": "--to-earliest",
    "group reset --newest": "--to-latest",
    "group reset --to": ByValue(
        {
            "start|earliest|beginning": "--to-earliest",
            "end|latest": "--to-latest",
            r"(\d{13})": r"--to-datetime @\1",
            r"(\d{10})": r"--to-datetime @\g<1>000",
        },
        Advice("use --to-earliest, --to-latest, --to-offset OFFSET or --to-datetime TIME"),
    ),
    "record copy --to-context|--to-cluster|--to-bootstrap": _use("record copy SOURCE TARGET --from-context FROM -C TO"),
    "group reset --to-group": _use("group clone-offsets FROM TO"),
    "group describe -m|--print-members|-c|--print-commits|--offsets": _use("group members", "group lag"),
    # ACLs, quotas and users.
    "acl add|create": "acl grant",
    "acl delete|remove": "acl revoke",
    "acl rm": _use("acl revoke"),
    **{f"acl create|delete {name}": _each(name) for name in _ACL_LISTS},
    **{
        f"acl create|delete {name}": ByValue({r"(?:User:)?([^-:=][^:=]*)": rf"{name} User:\1"}, separator=",")
        for name in ("--allow-principal", "--deny-principal")
    },
    "acl check|test": "acl explain",
    "acl grant|revoke|list|explain --user": ByValue({r"(?:User:)?([^-].*)": r"--principal User:\1"}),
    "acl describe": "acl list",
    "acl allow|deny": _use("acl grant --principal User:NAME", "acl grant --deny-principal User:NAME"),
    "acl grant|revoke|list|explain -p": "--principal",
    "acl grant|revoke -t": "--topic",
    "acl grant|revoke -g": "--group",
    "acl grant --producer": _use("acl preset producer --principal User:NAME --topic TOPIC"),
    "acl grant --consumer": _use("acl preset consumer --principal User:NAME --topic TOPIC --group GROUP"),
    "acl grant -a": Unneeded(takes_value=False),
    "acl grant|revoke --deny": Advice("give the principal to --deny-principal"),
    "acl revoke -a": "--permission allow",
    "acl grant|revoke -d": Advice("use --deny-principal to deny, or --dry-run to preview"),
    "quota delete|remove|rm": "quota unset",
    "quota alter|add|create": "quota set",
    **{f"quota set --{name}": ByValue({r"(\d.*)": rf"{name.replace('-', '_')}=\1"}) for name in _LIMITS},
    "quota set --add": "--add-config",
    "quota set --delete|--delete-config": Advice(
        "set limits with `logctl quota set LIMIT=VALUE`, and remove limits separately with `logctl quota unset LIMIT`"
    ),
    "quota set|unset|list|describe --name": ByValue({r"(user|client-id|ip)=(.+)": r"--\1 \2"}, separator=","),
    "quota set|unset|list|describe --default": ByValue({r"(user|client|ip)(-id)?": r"--\1-defaults"}),
    "user update": "user alter",
    "user describe": "user list",
    "user create|alter|delete -m": "--mechanism",
    "user create|alter -p|--new-password": "--password",
    "user create|alter -i": "--iterations",
    # Brokers and partitions.
    "rebalance|balance": _REBALANCE,
    "cluster rebalance|balance": _REBALANCE,
    "reassign generate": _BY_TOPIC,
    "leader-election": _use("partition elect"),
    "leader|leaders elect|election": "partition elect",
    "elect leader|leaders": "partition elect",
    "leader|leaders transfer|move": "partition transfer-leader",
    "leader|leaders": _use("partition elect --preferred --all", "partition transfer-leader", "partition list"),
    "broker|brokers|node config|configs": _use(
        "config get --broker BROKER SETTING", "config list --broker BROKER", "config set --broker BROKER NAME=VALUE"
    ),
    "cluster metadata|status|describe": "cluster info",
    "cluster info --print-brokers|--print-cluster": Unneeded(takes_value=False),
    "cluster brokers|nodes decommission": "node decommission",
    "cluster brokers|nodes list": "node list",
    "cluster brokers|nodes": _use("node list", "node decommission NODE"),
    "cluster maintenance": _use("node demote NODE", "node drain NODE"),
    "cluster config get": "config get --entity-type brokers",
    "cluster config": _use("config list --broker BROKER --all", "config set --broker-defaults NAME=VALUE"),
    "cluster loggers": _use("config list --broker-logger BROKER"),
    "cluster self-test": _use("record perf"),
    "cluster partitions balance": "reassign execute --balance bytes",
    "cluster partitions move": _use("reassign move TOPIC:PARTITION --to BROKERS"),
    "reassign|partition move -r|--replicas": "--to",
    "reassign|partition move -p|--partition": _use("reassign move TOPIC:PARTITION --to BROKERS"),
    "reassign move --reassignment-json-file": _use("reassign execute FILE"),
    "partition reassign|move": "reassign move",
    "partition moves": _use("reassign status"),
    "partition balance": "reassign execute --balance bytes",
    "partition balance --by": "--balance",
    "partition balance --exclude": "--pin",
    "partition cancel-move": _use("reassign cancel TOPIC:PARTITION"),
    "partition unthrottle": "reassign throttle clear --all",
    "reassignment|reassignments": "reassign",
    "cluster partitions list": "partition list",
    "cluster partitions move-status": "reassign status",
    "cluster partitions move-cancel": "reassign cancel",
    "logdir describe --topics": _each("--topic"),
    "logdir describe --aggregate-into|--sort-by-size": _use("topic size TOPIC --by-broker"),
    "cluster partitions transfer-leadership": _use("partition transfer-leader"),
    "cluster partitions unsafe-recover": _use("partition elect --unclean"),
    "cluster partitions": _use("reassign plan", "partition list"),
    "cluster health -e|--exit-when-healthy": "--wait",
    "cluster quorum --human-readable": Unneeded(takes_value=False),
    "container": _use("up", "down"),
    # Services.
    "connect list|ls|describe": _use("connector list", "service list"),
    "connect status|create|delete|pause|resume|restart": _use("connector --help", "service list"),
    "registry subject|schema|list|ls": _use("schema list", "schema show SUBJECT", "schema register SUBJECT FILE"),
    "registry compatibility-level|mode": _use("schema settings", "schema compatibility", "schema mode"),
    "sql list|ls": "sql query list",
    "sql describe|apply|pause|resume|restart|terminate": _use("sql query --help"),
    "service run": _use("service connect run", "service registry run", "service flink run", "sql run"),
    "generate shell-completion": "completion",
    "generate": _use("metrics setup", "completion"),
    # Ansible.
    "playbook validate|check": _use("playbook lint FILE", "playbook plan FILE"),
    "playbook run|resume|rollback --diff": "--verbose",
    "playbook run|plan -e|--extra-vars": ByValue(
        {r"[\w-]+=[^'\"]*": r"--parameter \g<0>"}, Advice("give each value with --parameter NAME=VALUE"), " "
    ),
    "playbook run|plan -t|--tags|--skip-tags|--start-at-task|-l|--limit": Advice(
        "a playbook runs all of its steps; give a step a condition `when`, and choose with a parameter"
    ),
    "playbook run|plan -i|--inventory": Advice("the inventory belongs to a context: use --context NAME"),
    # Contexts.
    "profile list": "context list",
    "profile use": "context use",
    "profile print|current": "context show",
    "profile create": _use("context add NAME --bootstrap-server HOST:PORT"),
    "profile": _use("context --help"),
    "config describe": "config list",
    "config get-contexts": "context list",
    "config use-context": "context use",
    "config current-context|view": "context show",
    # kafkactl puts the verb first.
    "get|list topics|topic": "topic list",
    "get|list consumer-groups|cg|groups": "group list",
    "get|list brokers|nodes": "node list",
    "get|list acl|acls|access-control-list": "acl list",
    "get|list users|user": "user list",
    "describe topic": "topic describe",
    "describe consumer-group|cg|group": "group describe",
    "describe broker|node": "node describe",
    "describe user": "user list",
    **{f"{verb} {noun}": f"{noun} {verb}" for verb in ("create", "alter", "delete") for noun in ("topic", "user")},
    "clone topic": "topic clone",
    "delete consumer-group|consumer-groups|cg|group": "group delete",
    "create acl": "acl grant",
    "create acl --allow": Unneeded(takes_value=False),
    "create acl -o": "--operation",
    "create acl -c": "--cluster",
    "create acl -v": "--dry-run",
    "create|alter topic -v": "--dry-run",
    "create consumer-group|cg": _use("group reset"),
    "alter|edit broker": _use("config set --broker BROKER NAME=VALUE"),
    "alter|edit partition": _use("reassign move TOPIC:PARTITION --to BROKERS"),
    "clone consumer-group|cg": "group clone-offsets",
    "delete acl|access-control-list": _use("acl revoke"),
    "delete records": _TRIM,
    "delete consumer-group-offset|cgo|offset": "group delete-offsets",
    _RESET_OFFSET: _use("group reset"),
    # Options of every command that has the replacement.
    "--producer-property|--consumer-property": "--command-property",
    "--producer.config|--consumer.config|--admin.config": "--command-config",
    "--force|--no-confirm": "--yes",
    "--dry|--validate-only|--check": "--dry-run",
    "--verbose": "--output wide",
    "--format": "--output",
    "--brokers": "--bootstrap-server",
    "--profile": "--context",
    "-w": "--watch 2s",
    "--zookeeper|--broker-list": Advice(_BROKERS),
    "--bootstrap-controller": Advice(f"{_BROKERS}: brokers forward requests to the controller"),
}
KNOWN_WORDS: Final[dict[tuple[str, ...], Meaning]] = {
    words: meaning
    for row, meaning in _ROWS.items()
    for words in product(*(alternatives.split("|") for alternatives in row.split()))
}
"""The words of a command, or a command and one of its options -> the meaning. A nested command is named without its
parent: `connect list`. The row of an option after a borrowed command outranks logctl's option of that name."""

KNOWN_LINES: Final = {
    "topic describe TOPIC -c|--print-configs|--all-configs": "config list --topic TOPIC --all",
    "topic list|ls -d|--detailed -i|--internal": "partition list",
    "topic list|ls -d|--detailed": "partition list --exclude-internal",
    "topic list|ls -r|--regex=REGEX": "topic list --filter re:^(REGEX)$",
    "topic alter TOPIC --append=SETTING": "config append --topic TOPIC SETTING",
    "topic alter TOPIC --subtract=SETTING": "config subtract --topic TOPIC SETTING",
    **{
        f"topic list|ls{topic} {short}|{long}": f"topic describe{topic} {long}"
        for short, long in _PARTITION_FAULTS.items()
        for topic in ("", " TOPIC")
    },
    **{
        f"{noun} config|configs {verb} ID {slots}": f"config {meant} {option} ID {rest}"
        for noun, option in (("broker|brokers|node", "--broker"), ("topic", "--topic"))
        for verb, slots, meant, rest in (
            ("get", "SETTING", "get", "SETTING"),
            ("get|list|describe|show", "", "list", "--all"),
            ("set", "SETTING", "set", "SETTING"),
            ("set", "NAME VALUE", "set", "NAME=VALUE"),
        )
    },
    "topic config|configs TOPIC": "config list --topic TOPIC --all",
    "topic lag|consumers|groups TOPIC": "group lag --topic TOPIC",
    "delete records TOPIC -p|--partition=NUMBER --offset=OFFSET": "topic trim TOPIC:NUMBER --before-offset OFFSET",
    "reassign|partition move TOPIC -p|--partition=N --to|-r|--replicas=IDS": "reassign move TOPIC:N --to IDS",
    "partition move --reassignment-json-file=FILE": "reassign execute FILE",
    "partition cancel-move TOPIC !--all": "reassign cancel TOPIC",
    "partition cancel-move --all": "reassign cancel",
    "partition cancel-move --plan=FILE": "reassign cancel --plan FILE",
    "topic set-rf TOPIC FACTOR": "topic alter TOPIC --replication-factor FACTOR",
    "topic set-rf --plan=FILE": "topic alter --plan FILE",
    "topic add-partitions TOPIC TOTAL": "topic alter TOPIC --partitions TOTAL",
    "reassign plan TOPIC --brokers|--to-brokers=IDS": "reassign plan --topic TOPIC --to-brokers IDS",
    "reassign TOPIC --brokers|--to-brokers=IDS": "reassign plan --topic TOPIC --to-brokers IDS",
    "topic trim TOPIC -p|--partition|--partitions=NUMBERS": "topic trim TOPIC:NUMBERS",
    "group list|ls -t|--topic=TOPIC": "group lag --summary --topic TOPIC",
    "group describe GROUP -t|--topic=TOPIC": "group lag GROUP --topic TOPIC",
    "group describe GROUP -s|--print-summary": "group lag GROUP --summary",
    "group describe GROUP -l|--only-with-lag": "group lag GROUP --filter lag>0",
    "group describe GROUP -c|--print-commits|--offsets|-t|--print-lag-per-topic": "group lag GROUP",
    "group describe GROUP -m|--members|--print-members": "group members GROUP",
    "group seek GROUP --to-group=SOURCE": "group clone-offsets SOURCE GROUP",
    "group seek GROUP --to=POSITION !-t|--topic|--topics": "group reset GROUP --to POSITION --all-topics",
    f"{_RESET_OFFSET} GROUP -e|--execute": "group reset GROUP --execute",
    f"{_RESET_OFFSET} GROUP !-y|--yes": "group reset GROUP --dry-run",
    **{
        f"group {verb} GROUP -t|--topic=TOPIC -p|--partition=NUMBERS": f"group {verb} GROUP --topic TOPIC:NUMBERS"
        for verb in ("reset", "delete-offsets")
    },
    "acl grant -p|--principal=NAME --deny": "acl grant --deny-principal NAME",
    f"quota alter --delete=LIMIT !--add|--add-config|--{'|--'.join(_LIMITS)}": "quota unset LIMIT",
    "cluster config set NAME VALUE": "config set --broker-defaults NAME=VALUE",
    "alter broker ID -c|--config=SETTING !-v": "config set --broker ID SETTING",
    "alter partition TOPIC NUMBER -r|--replicas=BROKERS !-v": "reassign move TOPIC:NUMBER --to BROKERS",
    "node describe ID -a|--all-configs": "config list --broker ID --all",
    "playbook run FILE --syntax-check": "playbook lint FILE",
    "playbook run FILE --list-tasks": "playbook show FILE",
}
"""Command lines whose values change places, or whose option selects another command. Words in capitals stand for
values, and an option after '!' must be absent. A line's other options stay."""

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
