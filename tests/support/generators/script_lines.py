"""Seeded command lines for Apache's scripts, made from each script's table of options.

A line begins as one of the script's usual uses. Options are then added from the table, repeated or dropped, get usual
and awkward values, and are spelt in the ways that the script's parser takes. In values `@` stands for a prefix that
makes names unique, and `FILE:text` for a file with that text.
"""

from __future__ import annotations

import json
from importlib import import_module
from random import Random
from typing import Final

from logctl.cli.apache.options import ScriptOption, table_of
from logctl.cli.apache.start import SCRIPTS

PASSWORDS: Final = ("ab", "ab,cd=ef", "a b", "ab,iterations=8192", "a]b")


def _partitions(*entries: dict[str, object]) -> str:
    listed = [{"topic": "@a", "partition": number, **entry} for number, entry in enumerate(entries)]
    return "FILE:" + json.dumps({"version": 1, "partitions": listed})


_PRINCIPALS: Final = ("User:ann", "User:ann ", " User:bob", "User:*", "User:CN=a,O=b", "User:ann", "ann")
_HOSTS: Final = ("10.0.0.1", " 10.0.0.1", "10.0.0.0/8", "fd00::/8", "*", "10.0.0.0/33")
VALUES: Final = {
    "String": ("x", "", "a,b", "[", "-1"),
    "Integer": ("0", "1", "2", "-1", "x", "99999999999"),
    "Long": ("0", "1", "2", "-1", "10MB"),
    "topic": ("@a", "@a", "@b", "@a ", "@a,@b", "@[ab]", r"@\p{Lower}", "@("),
    "new-topic": ("@new", "@new", "@new", "@a", "@new "),
    "one-topic": ("@a",),
    "scope": ("@a", "@a:0", "@a:0,1", "@b", "@a:1,7", "@a:x"),
    "resource": ("log", "log ", " logs", "log*", "*", "a,b"),
    "name": ("@a", "@a", "@a,b", "@a b", "<default>"),
    "allow-principal": _PRINCIPALS, "deny-principal": _PRINCIPALS, "allow-host": _HOSTS, "deny-host": _HOSTS,
    "operation": ("Read", "read", " Describe", "All", "DescribeConfigs", "Write", "Read,Write"),
    "resource-pattern-type": ("literal", "prefixed", "PREFIXED", "match", "any"),
    "partitions": ("3", "3", "+3", "2", "0", " 3"),
    "replication-factor": ("1", "2", "4", "-1"),
    "replica-assignment": ("1:2,2:3,3:1", "1 : 2, 2:3, 3:2", "1:2,2:3,2:1,", "3", "1:1", "1:2,3", "1:9", "x"),
    "config": ("retention.ms=5", " retention.ms = 6", "cleanup.policy=compact,delete", "retention.ms", "a=b=c"),
    "add-config": (
        "retention.ms=5", " retention.ms = 6 , flush.ms=[7]", "cleanup.policy=[compact,delete],flush.ms=8,",
        "cleanup.policy=compact,delete", "retention.ms=5,retention.ms=6", "retention.ms=", "flush.ms=1,,", "a=b=c",
    ),
    "add-config-file": ("FILE:retention.ms : 9\ncleanup.policy=compact,delete", "FILE:SCRAM-SHA-512=password=a]b"),
    "delete-config": ("segment.ms", "segment.ms, flush.ms", "segment.ms,", "producer_byte_rate", "SCRAM-SHA-256"),
    "quota": (
        "consumer_byte_rate=1e6", "consumer_byte_rate=[2048], request_percentage=12.5", "producer_byte_rate=4096",
        "consumer_byte_rate=10MB", "consumer_byte_rate=1_000", "request_percentage=inf", "consumer_byte_rate=0",
    ),
    "credential": (
        *(f"SCRAM-SHA-512=[password={password}]" for password in PASSWORDS),
        "SCRAM-SHA-256=[iterations=5000,password=ab,cd=ef]", "SCRAM-SHA-256=[iterations=-1,password=a b ]",
        "SCRAM-SHA-256=[password=ab],producer_byte_rate=9", "SCRAM-SHA-256=[iterations=10,password=ab]",
    ),
    "entity-type": ("topics", "users", "clients"),
    "group": ("@g",),
    "to-datetime": ("2020-01-01T00:00:00.000", "2020-01-01T00:00:00.000+02:00", "2020-13-01T00:00:00.000", "today"),
    "by-duration": ("PT1H", "P1DT2S", "1h"),
    "from-file": ("FILE:@a,0,2\n@a,1,0", "FILE:@g,@a,0,2", "FILE:@a,0,99"),
    "timeout": ("20000",),
    "offset-json-file": (*(_partitions({"offset": 1}, {"offset": offset}) for offset in (2, -1, 99)), "FILE:{,}"),
    "path-to-json-file": (_partitions({}, {}), "FILE:[]"),
    "election-type": ("preferred", "PREFERRED", "unclean", "best"),
    "reassignment-json-file": (
        _partitions({"replicas": [3, 1]}), _partitions({"replicas": [2, 1]}, {"replicas": [1, 2, 3]}),
        _partitions({"replicas": [3], "log_dirs": ["any"]}),
        _partitions({"replicas": [1, 1]}), _partitions(),
    ),
    "unknown-broker": (_partitions({"replicas": [1, 9]}),),  # Apache's --verify and --cancel wait a minute for it
    "topics-to-move-json-file": tuple(
        f'FILE:{{"version": 1, "topics": [{{"topic": {name}}}]}}' for name in ('"@a"', '"@a"', "2024", '"@a",')
    ),
    "broker-list": ("1,2", "1,2,9", "1,2,", "1,1", "9", "a"),
    "throttle": ("-1", "50000000", "10MB"),
    "command-config": ("FILE:client.id=generated",),
    "command-property": ("client.id=generated", "acks=1", "acks=many", "compression.type=lz4", "x"),
    "feature": ("group.version=1", "group.version", "group.version=x", "unknown=1"),
    "cluster-id": ("MkU3OEVBNTcwNTJENDM2Qg", "cvpGnzNYSAaz5xFtkpmnMQ"),
    "server": (
        "FILE:process.roles=broker,controller\nnode.id=1\nlog.dirs=FOLDER/@logs\ncontroller.listener.names=CONTROLLER\n"
        "listeners=PLAINTEXT://127.0.0.1:22001,CONTROLLER://127.0.0.1:22002\n"
        "controller.quorum.bootstrap.servers=127.0.0.1:22002",
    ),
}  # fmt: skip
"""By option, by type for options without an entry, and by the names that `USES` gives."""

USES: Final = {
    "kafka-acls": (
        "add allow-principal operation topic=resource", "add allow-principal deny-principal deny-host group=resource",
        "add allow-principal allow-host cluster topic=resource resource-pattern-type",
        "add allow-principal producer idempotent topic=resource transactional-id=log resource-pattern-type",
        "remove force allow-principal consumer topic=resource group=resource",
        "remove force allow-principal operation topic=resource resource-pattern-type",
        "remove force topic=resource cluster resource-pattern-type",
    ),
    "kafka-configs": (
        "alter entity-type=topics entity-name=one-topic add-config", "alter topic=one-topic add-config delete-config",
        "alter topic=one-topic add-config-file", "alter user=@a add-config-file", "alter user=@a delete-config",
        "alter entity-type=users entity-name=@a add-config=credential", "alter user=@a add-config=credential",
        "alter entity-type=users entity-default entity-type=clients entity-name=name add-config=quota",
        "alter client=name add-config=quota",
    ),
    "kafka-topics": (
        "create topic=new-topic partitions config", "create topic=new-topic replica-assignment",
        "alter topic partitions", "alter topic partitions=3 replica-assignment", "delete topic",
    ),
    "kafka-reassign-partitions": (
        "execute reassignment-json-file", "execute reassignment-json-file disallow-replication-factor-change",
        "execute reassignment-json-file throttle=-1", "verify reassignment-json-file", "cancel reassignment-json-file",
        "generate topics-to-move-json-file broker-list", "execute reassignment-json-file=unknown-broker",
    ),
    "kafka-consumer-groups": (
        *(f"reset-offsets execute group topic=scope {to}" for to in ("to-offset", "shift-by", "to-datetime")),
        "reset-offsets execute group all-topics by-duration", "reset-offsets execute group from-file",
        "delete-offsets group topic=scope", "delete group",
    ),
    "kafka-delete-records": ("offset-json-file",),
    "kafka-leader-election": ("election-type topic=one-topic partition", "election-type path-to-json-file"),
    "kafka-storage": ("format cluster-id config=server standalone",),
    "kafka-get-offsets": ("topic time", "topic-partitions=scope"),
    "kafka-log-dirs": ("describe broker-list",),
    "kafka-share-groups": ("list state", "describe group", "delete group", "reset-offsets execute group topic=scope"),
    "kafka-groups": ("list",),
    "kafka-broker-api-versions": ("command-config",),
    "kafka-cluster": ("cluster-id", "list-endpoints", "unregister id=9"),
    "kafka-features": ("describe", "upgrade feature dry-run", "disable feature dry-run", "version-mapping"),
    "kafka-metadata-quorum": ("describe status", "add-controller dry-run", "remove-controller controller-id=9"),
    "kafka-transactions": ("list", "describe-producers topic partition", "abort topic partition start-offset"),
    "kafka-console-producer": ("topic=one-topic command-property reader-property",),
    "kafka-console-consumer": ("topic=one-topic timeout-ms=1 max-messages", "include=topic timeout-ms=1"),
    "kafka-console-share-consumer": ("topic=one-topic timeout-ms=1 max-messages=0",),
    "kafka-producer-perf-test": ("topic=one-topic num-records record-size throughput command-property",),
    "kafka-consumer-perf-test": ("topic=one-topic num-records timeout=50",),
    "kafka-dump-log": ("files",),
}  # fmt: skip
"""A command, if the script has commands, and options; `option=x` has its values from VALUES[x], or is x itself."""

_NEVER_VARIED: Final = (
    *("help", "version", "bootstrap-server", "bootstrap-controller"),
    *("force", "timeout-ms", "timeout"),  # without these a script waits
    *("ip", "initial-controllers"),  # Java would look up the value as a host name
    *("all-groups", "broker", "broker-defaults", "broker-logger"),  # these reach beyond the names of one line
)


def generate(script: str, seed: int) -> list[str]:
    """The words behind the script's name; BROKER stands for the cluster's address."""
    random = Random(f"{script} {seed}")
    module = import_module(f"logctl.cli.apache.{SCRIPTS[script]}")
    table, commands = table_of(module.OPTIONS), getattr(module, "COMMANDS", None)
    uses = USES[script][seed % len(USES[script])].split()
    words = [uses.pop(0)] if commands else []
    _vary(random, uses, [name for name in table if name not in _NEVER_VARIED])
    for use in uses:
        name, _, source = use.partition("=")
        values = VALUES.get(source, (source,)) if source else VALUES.get(name, VALUES.get(table[name].type, ("",)))
        words += _spelt(random, table[name], random.choice(values), abbreviates=commands is not None)
    address = ["--bootstrap-server", "BROKER"] if "bootstrap-server" in table else []
    return words + address if script == "kafka-cluster" else address + words


def _vary(random: Random, uses: list[str], names: list[str]) -> None:
    variable = [use for use in uses if use.partition("=")[0] in names]
    chance = random.random()
    if chance < 0.3:
        uses.append(random.choice(names))
    elif chance < 0.45 and variable:
        uses.append(random.choice(variable))
    elif chance < 0.55 and variable:
        uses.remove(random.choice(variable))
    random.shuffle(uses)


def _spelt(random: Random, option: ScriptOption, value: str, *, abbreviates: bool) -> list[str]:
    short = [f"-{alias}" for alias in option.aliases if len(alias) == 1]
    other = f"--{option.name[:-1]}" if abbreviates or random.random() < 0.03 else f"-{option.name}"
    flag = random.choice([f"--{option.name}"] * 3 + short * 3 + [other])
    if not option.type:
        return [flag]
    if value and random.random() < 0.25:
        return [flag + value if flag in short else f"{flag}={value}"]
    return [flag, value]
