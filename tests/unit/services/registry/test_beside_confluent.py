"""The answers to whole histories of requests equal those of Confluent Schema Registry 8.1.5.

`confluent_history.jsonl` has what that server answered; `support/generators/registry_history.py` records it.
"""

from __future__ import annotations

import json

import pytest
from support.clusters.registry import running_registry
from support.generators.registry_history import ALIGNING, RECORDED, comparable

LINES = [json.loads(line) for line in RECORDED.read_text(encoding="utf-8").splitlines()]


@pytest.mark.slow
@pytest.mark.parametrize("history", dict.fromkeys(line[0] for line in LINES))
def test_a_history_has_confluents_answers(history: str) -> None:
    with running_registry() as registry:
        for number, (name, method, path, body, answer) in enumerate(LINES, 1):
            if name == history and answer == ALIGNING:
                registry.call(method, path)
            elif name == history:
                assert comparable(method, path, registry.send(method, path, body)) == answer, f"line {number}"
