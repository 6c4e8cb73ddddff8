"""Plants risks in a real cluster of three brokers, and runs the remedies that `cluster review` prints."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Mapping
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from support.command_runner import CommandResult, hold_to_schema, run_command
from support.waiting import settles

Logctl = Callable[..., CommandResult]
RULES = """
topics:
  - when: topic.name == 'strict'
    require: topic.retention_ms >= 1209600000
    message: Keep two weeks.
"""
PLANTED = {
    "no-spare-replica": [
        "topic create strict --config min.insync.replicas=3",
        "topic create two --replication-factor 2",
    ],
    "site-rules": [],
    "single-replicas": ["topic create single --replication-factor 1", "record produce single --value x"],
    "low-min-isr": ["topic create lax --config min.insync.replicas=1"],
    "unclean-elections": [
        "config set --broker-defaults unclean.leader.election.enable=true",
        "config set --topic lax unclean.leader.election.enable=true",
    ],
    "unlimited-growth": ["topic create endless --config retention.ms=-1", "record produce endless --value x"],
    "expiring-records": [
        "topic create brief --config retention.ms=10h",
        "record produce brief --value x --timestamp {nine_hours_ago}",
        "group reset late --topic brief --to-earliest",
    ],
    "differing-settings": ["config set --broker 2 log.retention.ms=9999999999"],
    "forgotten-throttles": ["config set --broker 1 leader.replication.throttled.rate=100000000"],
    "broad-acls": [
        "acl grant --principal User:* --operation read --topic lax",
        "acl grant --principal User:* --operation all --topic *",
    ],
    "cluster-rights": [
        "acl grant --principal User:CN=app --operation read --topic lax",
        "acl grant --principal User:CN=app --operation alter --cluster",
    ],
    "stale-acls": ["acl grant --principal User:CN=app --operation read --topic gone"],
    "unmatchable-names": [
        "quota set --client default producer_byte_rate=1MiB --allow quota-unmatchable",
        "acl grant --principal User:User:app --operation describe --topic lax",
    ],
}


def runner(env: Mapping[str, str]) -> Logctl:
    """Return a function that runs a command line, and confirms it if it is a change."""

    def run(line: str, code: int = 0, **more: str) -> CommandResult:
        words = tuple(shlex.split(line))
        is_change = words[0] not in ("cluster", "record", "context", "txn")
        done = run_command(*words, *["-y"] * is_change, env={**env, **more})
        assert done.code == code, f"{line} ended with {done.code}:\n{done.out}{done.err}"
        hold_to_schema(words, done, env)
        return done

    return run


def findings(logctl: Logctl, *checks: str, **more: str) -> list[dict[str, Any]]:
    return logctl(f"cluster review {' '.join(checks)} -o json", **more).json["findings"]


def plant_and_mend(logctl: Logctl, folder: Path) -> None:
    """Assert that each planted risk is found, and is gone after its remedies."""
    (folder / "rules.yaml").write_text(RULES)
    rules = {"LOGCTL_RULES": str(folder / "rules.yaml")}

    def present() -> list[dict[str, Any]]:
        return [found for found in findings(logctl, **rules) if found["kind"] in PLANTED]

    for lines in PLANTED.values():
        for line in lines:
            logctl(line.format(nine_hours_ago=(datetime.now(UTC) - timedelta(hours=9)).isoformat()))
    settles(lambda: {found["kind"] for found in present()}, set(PLANTED))
    logctl("cluster review --fail-on warning", code=1)
    for found in present():
        assert found["remedies"], found
        for remedy in found["remedies"]:
            logctl(remedy["command"].removeprefix("logctl "))
    settles(present, [])
