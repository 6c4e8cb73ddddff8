"""Comparing two graphs of types, which may have cycles, without recursion and within a bounded number of steps.

A format supplies a *rule*: a generator that compares a reader's type with a writer's type. To compare inner types it
yields their pair and receives their differences. Each pair is compared once. A pair that is met again during its own
comparison is assumed to be compatible; if the pair then fails, the successes found since it began are forgotten,
because they may rest on that assumption. Failures are final, so the work is polynomial.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Hashable, Sequence
from typing import Any, NamedTuple

MAX_STEPS = 100_000
MAX_DIFFERENCES = 50
_MAX_PATH_LENGTH = 1000


class Mismatch(NamedTuple):
    kind: str
    path: str
    """Relative to the pair of types that a rule compares."""
    problem: str
    """With the placeholders READER and WRITER for the two schemas."""


READER = "\0reader"
WRITER = "\0writer"

type Pair = tuple[Hashable, Hashable]
type Steps = Generator[Pair | int, Sequence[Mismatch], list[Mismatch]]
"""A rule at work. It yields a number to account for work of its own, in steps."""

TOO_COMPLEX = Mismatch(
    "SCHEMA_TOO_COMPLEX",
    "",
    f"{READER} and {WRITER} are too complex to check for compatibility (over {MAX_STEPS} steps); simplify the schema",
)


class _Results:
    def __init__(self) -> None:
        self._finished: dict[Pair, Sequence[Mismatch]] = {}
        self._successes: list[Pair] = []
        self._begun: dict[Pair, int] = {}
        """Each pair under comparison, with the number of successes before it."""
        self._assumed: set[Pair] = set()

    def get(self, pair: Pair) -> Sequence[Mismatch] | None:
        if pair in self._begun:
            self._assumed.add(pair)
            return ()
        return self._finished.get(pair)

    def begin(self, pair: Pair) -> None:
        self._begun[pair] = len(self._successes)

    def finish(self, pair: Pair, found: list[Mismatch]) -> Sequence[Mismatch]:
        earlier_successes = self._begun.pop(pair)
        if not found:
            self._successes.append(pair)
        while found and pair in self._assumed and len(self._successes) > earlier_successes:
            del self._finished[self._successes.pop()]
        self._finished[pair] = list(dict.fromkeys(found))[:MAX_DIFFERENCES]
        return self._finished[pair]


def compare(rule: Callable[[Any, Any], Steps], reader: Hashable, writer: Hashable) -> Sequence[Mismatch]:
    results = _Results()
    results.begin((reader, writer))
    stack = [((reader, writer), rule(reader, writer))]
    answer: Any = None
    spent = 0
    while stack and spent < MAX_STEPS:
        pair, steps = stack[-1]
        try:
            request = steps.send(answer)
        except StopIteration as finished:
            answer = results.finish(pair, finished.value)
            spent += len(answer) // 25
            stack.pop()
            continue
        if isinstance(request, int):
            spent, answer = spent + request, ()
            continue
        answer = results.get(request)
        spent += 1 + len(answer or ()) // 25
        if answer is None:
            results.begin(request)
            stack.append((request, rule(*request)))
    return [TOO_COMPLEX] if stack else list(answer)


def below(prefix: str, reader: Hashable, writer: Hashable) -> Steps:
    """Compares two inner types, whose path from the outer types is `prefix`."""
    found = yield reader, writer
    return [Mismatch(kind, _joined(prefix, path), problem) for kind, path, problem in found]


def _joined(prefix: str, path: str) -> str:
    path = prefix + path
    half = _MAX_PATH_LENGTH // 2
    return path if len(path) <= _MAX_PATH_LENGTH else f"{path[:half]}...{path[-half:]}"
