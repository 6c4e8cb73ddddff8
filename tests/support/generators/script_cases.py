"""Command lines of Apache's scripts with what Apache's classes answer to them, in a form that can be compared.

Left out are what differs from run to run (addresses, identifiers, times, directories), the log that the classes write
to standard output here, and what stands behind the first line of a complaint on stderr: stack traces, and options.
"""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

HERE: Final = Path(__file__).parents[2] / "interop" / "behaviour" / "scripts"
FILES: Final = {
    "trim.json": {"partitions": [{"topic": "of-lines", "partition": 0, "offset": 1}], "version": 1},
    "beyond.json": {"partitions": [{"topic": "of-lines", "partition": 0, "offset": 99}], "version": 1},
    "move.json": {"topics": [{"topic": "pa-moved"}], "version": 1},
    "plan.json": {"partitions": [{"topic": "pa-moved", "partition": n, "replicas": [1]} for n in (0, 1)], "version": 1},
    "elsewhere.json": {"partitions": [{"topic": "pa-moved", "partition": 0, "replicas": [7]}], "version": 1},
    "unknown.json": {"partitions": [{"topic": "pa-missing", "partition": 0, "replicas": [1]}], "version": 1},
    "elect.json": {"partitions": [{"topic": "pa-moved", "partition": n} for n in (0, 1)]},
}
"""The files that the lines name."""

_VARYING: Final = (
    (r"\b127\.0\.0\.1[: ]\d{5}\b", "BROKER"),
    (r"(?<![\w-])[A-Za-z0-9_-]{22}\b", "ID"),
    (r'"(/[^"]+)"', '"DIRECTORY"'),
    (r"\b1[78]\d{11}\b", "TIME"),
    (r'"size":\d+', '"size":N'),
    (r"(Valid states are|Option combination|takes .*options:).*", r"\1"),  # in the order of Java's sets
    (r"\bmin\.insync\.replicas=1,?", ""),  # new topics of Apache Kafka have it, for eligible leader replicas
    (r"(HighWatermark: +|Epoch: |\t)\d+ *(?=\t|$)", r"\1N"),
)
_FRAMES: Final = r"(\tat .*|\t\.\.\. .*|\tSuppressed: .*|Caused by: .*|[ ]at \[Source.*)\n"
_LOG: Final = re.compile(rf"^\d{{4}}-\d\d-\d\dT\S+Z .*\n({_FRAMES}|(org|java|joptsimple)\..*\n)*\n?", re.MULTILINE)
_TRACE: Final = re.compile(rf"^(org|java|joptsimple)\.[\w.$]+: .*\n({_FRAMES})+\n?", re.MULTILINE)
_HARNESS: Final = re.compile(r"^.*(the end|ApacheTools\$Ended).*\n(\tat .*\n)*\n?", re.MULTILINE)


class ScriptCase(NamedTuple):
    """`others`: the cluster has more than the lines recorded; `apache_only`: not for our nodes."""

    line: str
    stdin: str
    others: bool
    apache_only: bool

    def words(self, bootstrap: str) -> list[str]:
        return [word.replace("BROKER", bootstrap) for word in shlex.split(self.line)]


class ScriptAnswer(NamedTuple):
    code: int
    out: list[str]
    err: str


def sections() -> dict[str, list[ScriptCase]]:
    """The cases of cases.txt, by section."""
    found: dict[str, list[ScriptCase]] = {}
    for text in (HERE / "cases.txt").read_text(encoding="utf-8").splitlines():
        if text.startswith("## "):
            current = found.setdefault(text[3:], [])
        elif text and not text.startswith("#"):
            mark, _, rest = text.partition(" ")
            line, _, stdin = (rest if mark in ("+", "A") else text).partition(" <<<")
            current.append(ScriptCase(line, stdin.replace("\\n", "\n"), mark == "+", mark == "A"))
    return found


def answer(code: int, out: str, err: str) -> ScriptAnswer:
    """What can be compared. Of stderr only the first line of a complaint, where stdout has nothing."""
    shown = [_plain(line) for line in _TRACE.sub("", _HARNESS.sub("", _LOG.sub("", out))).splitlines()]
    while shown and not shown[-1]:
        shown.pop()
    complaint = "" if shown or not code else next((line for line in _HARNESS.sub("", err).splitlines() if line), "")
    return ScriptAnswer(code, shown, _plain(complaint).strip())


def _plain(line: str) -> str:
    for pattern, name in _VARYING:
        line = re.sub(pattern, name, line)
    return line.rstrip()


def write_files(folder: Path) -> None:
    for name, document in FILES.items():
        (folder / name).write_text(json.dumps(document), encoding="utf-8")


def recorded() -> Iterator[tuple[str, list[ScriptAnswer]]]:
    """Apache's answers, by section."""
    document = json.loads((HERE / "recorded.json").read_text(encoding="utf-8"))
    for section, answers in document.items():
        yield section, [ScriptAnswer(**one) for one in answers]
