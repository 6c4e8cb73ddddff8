"""What Apache Kafka makes of settings, and the facts it left for machines without Java.

    PYTHONPATH=tests python -m support.generators.setting_facts    writes tests/unit/engine/config/setting_facts.jsonl

Every setting of Apache's own tables is tried with values at its bounds and beyond them, and in other spellings;
durations that are given in several units, and settings that bound each other, are tried together.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from functools import cache
from itertools import product
from pathlib import Path
from typing import Any, Final, NamedTuple

from support.java import JavaProgram, compile_java

TESTS: Final = Path(__file__).parents[2]
SOURCE: Final = TESTS / "interop" / "engine" / "config" / "java" / "ApacheSettings.java"
FACTS: Final = TESTS / "unit" / "engine" / "config" / "setting_facts.jsonl"
KINDS: Final = ("broker", "dynamic", "topic", "group", "metrics")
"""Settings of a broker in its file and while it runs, of a topic, of a group, of a subscription to client metrics."""
NODE: Final = {
    "node.id": "1",
    "process.roles": "broker,controller",
    "listeners": "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093",
    "controller.listener.names": "CONTROLLER",
    "controller.quorum.voters": "1@127.0.0.1:9093",
    "log.dirs": "/data",
}
"""The settings file of a node; each case comes on top."""

_BITS: Final = {"short": 15, "int": 31, "long": 63}


class Fact(NamedTuple):
    """What became of one setting: `refused` are the texts that may not be, `read_as` the values of others, where they
    are not the text itself."""

    kind: str
    name: str
    row: dict[str, Any]
    refused: list[str]
    read_as: dict[str, str]

    def tried(self) -> list[str]:
        """Every text it was tried with."""
        return texts_for(self.row)


class Together(NamedTuple):
    """What became of several broker settings. `topics`: what they change for topics; None when they were refused."""

    given: dict[str, str]
    topics: dict[str, str] | None


def texts_for(row: dict[str, Any]) -> list[str]:
    """What a setting is tried with, from its row in Apache's table."""
    kind = row["type"]
    if kind in _BITS:
        most = 2 ** _BITS[kind] - 1
        bounds = [int(bound) + step for bound in re.findall(r"-?\d+", row["allowed"]) for step in (-1, 0, 1)]
        numbers = [-2, -1, 0, 1, most, most + 1, -most - 1, -most - 2, *bounds]
        texts = [*map(str, numbers), "+7", " 7 ", "07", "7.0", "1_000", "seven"]
    elif kind == "double":
        texts = ["-1", "0", "1", "1.1", "0.10", ".5", "1e-5", "0.5d", " 0.5 ", "123456789.5", "half"]
    elif kind == "boolean":
        texts = ["true", "False", " true ", "yes", "1"]
    else:
        listed = re.search(r"\[(.*)\]", row["allowed"])
        words = [*(listed[1].split(", ") if listed else []), *([row["default"]] if row["default"] else [])]
        texts = ["nonsense", " nonsense ", "x, y", "x,x", "x,,y", *words]
        texts += [spelt for word in words[:2] for spelt in (f" {word} ", word.upper(), f"{word},{word}", f"{word}, x")]
    return list(dict.fromkeys(["", " ", *texts]))


def _together() -> Iterator[dict[str, str]]:
    units = {
        "log.retention.ms": (None, "-2", "0", "5"),
        "log.retention.minutes": (None, "-1", "0", "3"),
        "log.retention.hours": (None, "-1", "0", "2"),
    }
    others = (
        {"log.roll.ms": (None, "0", "5"), "log.roll.hours": (None, "0", "2")},
        {"log.roll.jitter.ms": (None, "-1", "0", "5"), "log.roll.jitter.hours": (None, "0", "2")},
        {"log.flush.interval.ms": (None, "-1", "0", "5"), "log.flush.scheduler.interval.ms": (None, "-1", "7")},
        *(
            {f"group.{kind}.min.{name}": (None, "4", "90000"), f"group.{kind}.{name}": (None, "5", "90001"),
             f"group.{kind}.max.{name}": (None, "6", "90002")}
            for kind in ("consumer", "share", "streams")
            for name in ("session.timeout.ms", "heartbeat.interval.ms", "assignment.interval.ms")
        ),
        {"replica.fetch.wait.max.ms": (None, "40000"), "replica.lag.time.max.ms": (None, "40000", "39999"),
         "replica.socket.timeout.ms": (None, "40000", "39999")},
        {"log.cleaner.threads": (None, "2", "128"), "log.cleaner.dedupe.buffer.size": (None, "2097152", "2097154")},
        {"queued.max.request.bytes": (None, "0", "5000"), "socket.request.max.bytes": (None, "5000", "5001")},
        {"connections.max.idle.ms": ("-1", "0", "100", "101"),
         "connection.failed.authentication.delay.ms": (None, "0")},
        {"max.connections.per.ip": (None, "0"),
         "max.connections.per.ip.overrides": (None, "", "a:1", "a:x", "a", "a:1, b:2")},
        {"cordoned.log.dirs": ("*", "/data", "/data,*", "/other", "/other,/data"), "log.dirs": (None, "/other,/data")},
    )  # fmt: skip
    for group in (units, *others):
        for texts in product(*group.values()):
            yield {name: text for name, text in zip(group, texts, strict=True) if text is not None}


@cache
def ask_apache() -> tuple[list[Fact], list[Together]]:
    """All facts anew, from one Java process."""
    facts: list[Fact] = []
    with JavaProgram("ApacheSettings", compile_java([SOURCE])) as apache:
        for kind in KINDS:
            table = apache.ask({"table": kind})["settings"]
            if kind == "dynamic":
                table = {name: row for name, row in table.items() if row["update"] != "read-only"}
            cases = [(name, text) for name, row in table.items() for text in texts_for(row)]
            question = {"kind": kind, "base": NODE, "cases": [{name: text} for name, text in cases]}
            found = {name: Fact(kind, name, row, [], {}) for name, row in table.items()}
            for (name, text), account in zip(cases, apache.ask(question)["accounts"], strict=True):
                if "refused" in account:
                    found[name].refused.append(text)
                elif account.get("values", {}).get(name, text) != text:
                    found[name].read_as[text] = account["values"][name]
            facts += found.values()
        several = list(_together())
        usual, *accounts = apache.ask({"kind": "broker", "base": NODE, "cases": [{}, *several]})["accounts"]
    return facts, [Together(*one) for one in zip(several, (_changed(usual, one) for one in accounts), strict=True)]


def _changed(usual: dict[str, Any], account: dict[str, Any]) -> dict[str, str] | None:
    if "refused" in account:
        return None
    return {name: text for name, text in account["topics"].items() if text != usual["topics"][name]}


def stored() -> tuple[list[Fact], list[Together]]:
    """The facts as they were when Java was last asked."""
    rows = [json.loads(line) for line in FACTS.read_text(encoding="utf-8").splitlines()]
    return [Fact(**row) for row in rows if "kind" in row], [Together(**row) for row in rows if "given" in row]


def as_lines(facts: list[Fact], together: list[Together]) -> str:
    rows = [one._asdict() for one in (*facts, *together)]
    return "".join(json.dumps(row, ensure_ascii=False, separators=(",", ":")) + "\n" for row in rows)


if __name__ == "__main__":
    FACTS.write_text(as_lines(*ask_apache()), encoding="utf-8")
