"""`logctl apache SCRIPT ...`: from the name of one of Apache's scripts to the module that does its work."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Sequence
from importlib import import_module
from typing import Final, Protocol

from logctl.cli.apache.failures import print_failure
from logctl.cli.apache.options import GivenOptions, Misused, Table, parse, table_of
from logctl.cli.shell.streams import OutputLost, ReaderGone, sentence
from logctl.common.errors import LogctlError
from logctl.common.system.posix_only import IS_POSIX, posix_refusal

KAFKA_VERSION: Final = "4.4.0"
"""The release whose scripts these are."""

SCRIPTS: Final = {
    "kafka-topics": "topics",
    "kafka-consumer-groups": "consumer_groups",
    "kafka-share-groups": "share_groups",
    "kafka-configs": "configs",
    "kafka-get-offsets": "get_offsets",
    "kafka-console-producer": "console_producer",
    "kafka-console-consumer": "console_consumer",
    "kafka-console-share-consumer": "console_share_consumer",
    "kafka-broker-api-versions": "broker_api_versions",
    "kafka-acls": "acls",
    "kafka-reassign-partitions": "reassign_partitions",
    "kafka-delete-records": "delete_records",
    "kafka-leader-election": "leader_election",
    "kafka-log-dirs": "log_dirs",
    "kafka-groups": "groups",
    "kafka-metadata-quorum": "metadata_quorum",
    "kafka-features": "features",
    "kafka-transactions": "transactions",
    "kafka-cluster": "cluster_tool",
    "kafka-storage": "storage",
    "kafka-producer-perf-test": "producer_perf",
    "kafka-consumer-perf-test": "consumer_perf",
    "kafka-dump-log": "dump_log",
    "kafka-server-start": "server_start",
}
"""Name without .sh -> the module in this folder."""
_POSIX_SCRIPTS: Final = ("kafka-storage", "kafka-server-start")


class ScriptModule(Protocol):
    """What the module of a script has. A script that Apache parses with argparse4j also has `COMMANDS`, and one that
    takes words besides options and commands has `TAKES_WORDS`. A script with its own form of failures has `failed`,
    which replaces `print_failure`."""

    PURPOSE: str
    """The first line of its help."""
    OPTIONS: str
    """The option table, as `options` describes it."""

    def run(self, given: GivenOptions) -> int:
        """Do what the options say; returns the exit code."""


def script_named(word: str) -> str:
    """'/opt/kafka/bin/kafka-topics.sh' -> 'kafka-topics'."""
    return os.path.basename(word).removesuffix(".sh").removesuffix(".bat")


def run_script(words: Sequence[str]) -> int:
    """Run the script that the first word names with the others; returns the exit code."""
    name = script_named(words[0])
    if name not in SCRIPTS:
        print(
            f"{words[0]}: logctl has no replacement for this script; see docs/reference/apache-scripts.md",
            file=sys.stderr,
        )
        return 1
    if name in _POSIX_SCRIPTS and not IS_POSIX and "--help" not in words:
        print(posix_refusal(name).message, file=sys.stderr)
        return 2
    module: ScriptModule = import_module(f"logctl.cli.apache.{SCRIPTS[name]}")
    try:
        code = _run(module, words[1:])
        sys.stdout.flush()
        return code
    except ReaderGone:
        return 0
    except OutputLost as lost:
        print(f"error: {sentence(lost)}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    except Exception as error:
        if os.environ.get("LOGCTL_DEBUG") == "1":
            raise
        hint = "repeat the command with LOGCTL_DEBUG=1 to get a traceback, and please report the error"
        print(f"unexpected internal error: {type(error).__name__}: {error} ({hint})", file=sys.stderr)
        return 1


def _run(module: ScriptModule, words: Sequence[str]) -> int:
    if "--trace" in words and "bootstrap-server" in table_of(module.OPTIONS):
        from logctl.cli.shell.tracing import tracing

        with tracing():  # outside the table, where the option would make Apache's abbreviation --tra ambiguous
            return _run(module, [word for word in words if word != "--trace"])
    failed: Callable[[LogctlError], int] = getattr(module, "failed", print_failure)
    try:
        table, commands = table_of(module.OPTIONS), getattr(module, "COMMANDS", None)
        given = parse(table, words, commands)
        if "help" in given or not words:
            return _explain(module, module.PURPOSE)
        if "version" in given:
            print(KAFKA_VERSION)
            return 0
        _check_support(table, given)
        if given.plain and not commands and not hasattr(module, "TAKES_WORDS"):
            given.warnings.append("arguments that belong to no option have no effect; quote values that contain spaces")
        code = module.run(given)
        for warning in () if code else given.warnings:
            print(f"WARNING: {warning}", file=sys.stderr)
        return code
    except Misused as misused:
        if misused.with_options:
            return _explain(module, f"{misused}\n{misused.hint}".strip())
        return failed(misused)
    except LogctlError as error:
        return failed(error)


def _check_support(table: Table, given: GivenOptions) -> None:
    """Refuse the options that the table marks as not supported, and note those without effect. Raises Misused."""
    for name in dict(given.pairs):
        status, _, advice = table[name].help.rstrip(".").partition(": ") if name in table else ("No effect", "", "")
        if status == "Not supported":
            raise Misused(f"--{name}: logctl has no replacement for this option", advice, with_options=False)
        if status == "No effect":
            given.warnings.append(f"--{name} has no effect in logctl{advice and f': {advice}'}")


def _explain(module: ScriptModule, sentences: str) -> int:
    """The options, as Apache prints them after a complaint, and for --help too: on stderr, with exit code 1."""
    print(f"{sentences}\n{module.OPTIONS.strip()}", file=sys.stderr)
    return 1
