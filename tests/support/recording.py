"""Recorded answers of Apache Kafka, so that a comparison with logctl needs no JVM.

    pytest --record-apache FILE       asks Apache Kafka, and replaces the recording of that test file

An answer is found by a digest of the question and of Apache Kafka's version: a changed or new question has no answer,
and its test fails. A recording has a JSON document for each answer, and is compressed if its name ends with `.xz`. A
document has one line; if the name ends with `.txt`, each item of a list has a line, for people to read.
"""

from __future__ import annotations

import hashlib
import json
import lzma
from collections import defaultdict, deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from logctl.local import apache

Question = tuple[str, bytes]
"""A label for the reader of the recording, and all bytes on which the answer depends."""


class Recording:
    """Returns the recorded answers, or with `is_live` those of Apache Kafka. Answers are JSON values."""

    def __init__(self, path: Path, *, is_live: bool, setup: object = None) -> None:
        """`setup` is a JSON value on which every answer depends, such as the broker's settings."""
        self.is_live = is_live
        self._path = path
        self._open = lzma.open if path.suffix == ".xz" else open
        self._setup = json.dumps([apache.VERSION, setup]).encode()
        self._indent = 0 if path.suffix == ".txt" else None
        self._new_lines: list[str] = []
        self._answers: defaultdict[str, deque[Any]] = defaultdict(deque)
        if not is_live:
            with self._open(path, "rt", encoding="utf-8") as file:
                for key, answer in _documents(file.read()):
                    self._answers[key].append(answer)

    def answer(self, question: Question, ask: Callable[[], Any]) -> Any:
        """Return the answer to a question. A repeated question gets its answers in the recorded order."""
        return self.answers([question], lambda: [ask()])[0]

    def answers(self, questions: Sequence[Question], ask: Callable[[], Sequence[Any]]) -> list[Any]:
        """Return the answers to several questions, which `ask` puts to Apache Kafka at once."""
        keys = [f"{label} {hashlib.sha256(self._setup + data).hexdigest()[:12]}" for label, data in questions]
        if not self.is_live:
            return [self._recorded(key) for key in keys]
        rows = zip(keys, ask(), strict=True)
        lines = [json.dumps(row, ensure_ascii=False, separators=(",", ":"), indent=self._indent) for row in rows]
        self._new_lines += lines
        return [json.loads(line)[1] for line in lines]

    def _recorded(self, key: str) -> Any:
        if not self._answers[key]:
            pytest.fail(f"{self._path.name} has no answer to {key}: run this file with --record-apache", pytrace=False)
        return self._answers[key].popleft()

    def save(self) -> None:
        with self._open(self._path, "wt", encoding="utf-8") as file:
            file.writelines(f"{line}\n" for line in self._new_lines)


def _documents(text: str) -> Iterator[Any]:
    decoder, position = json.JSONDecoder(), 0
    while position < len(text):
        document, end = decoder.raw_decode(text, position)
        position = end + 1
        yield document


@contextmanager
def recorded(config: pytest.Config, path: Path, setup: object = None) -> Iterator[Recording]:
    """Open a recording for the tests of one file. With `--record-apache` it is replaced at the end."""
    recording = Recording(path, is_live=config.getoption("--record-apache"), setup=setup)
    yield recording
    if recording.is_live:
        recording.save()
