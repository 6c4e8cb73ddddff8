"""Scripted histories of share groups and streams groups get the same answers from our node and from Apache Kafka.

The histories are in support/histories, and `differences.py` there lists every answer that is meant to differ. Apache
Kafka's transcripts are recorded (support/recording.py). More random histories, which replace the recording:

    RANDOM_HISTORIES=300 pytest --record-apache tests/integration/engine/broker/test_histories.py
"""

from __future__ import annotations

import os
from pathlib import Path

import pytest
from support.clusters.engines import started
from support.histories import (  # noqa: F401  the modules register their histories
    dead_letters,
    group_kinds,
    share_groups,
    share_logs,
    share_records,
    share_sessions,
    share_state,
    streams_groups,
)
from support.histories.differences import expected_of_logctl
from support.histories.run import STOPPED, transcripts
from support.histories.script import HISTORIES, NODE_WIDE, SETTINGS
from support.histories.share_random import random_history
from support.recording import recorded

RECORDING = Path(__file__).with_name("apache_histories.txt")
SEEDS = range(int(os.environ.get("RANDOM_HISTORIES", "6")))
ALL = HISTORIES | {f"random_{seed}": random_history(seed) for seed in SEEDS} | NODE_WIDE


def _run(engine: str, names: list[str], folders: pytest.TempPathFactory) -> dict[str, list[str]]:
    with started(engine, folders.mktemp(engine), SETTINGS) as node:
        return transcripts(node, {name: ALL[name] for name in names})


@pytest.fixture(scope="module")
def apaches(pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory) -> dict[str, list[str]]:
    def ask() -> list[list[str]]:
        lines = _run("apache", [*ALL], tmp_path_factory)
        assert not [lines[name][-1] for name in ALL if lines[name][-1].startswith(STOPPED)]
        return [lines[name] for name in ALL]

    with recorded(pytestconfig, RECORDING, setup=SETTINGS) as recording:
        return dict(zip(ALL, recording.answers([(name, b"") for name in ALL], ask), strict=True))


@pytest.fixture(scope="module")
def ours(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> dict[str, list[str]]:
    """The transcripts of the selected histories."""
    names = [item.callspec.params["name"] for item in request.session.items if item.path == request.path]
    return _run("logctl", names, tmp_path_factory)


@pytest.mark.parametrize("name", ALL)
def test_the_answers_are_apaches(apaches: dict[str, list[str]], ours: dict[str, list[str]], name: str) -> None:
    assert "\n".join(ours[name]) == expected_of_logctl(name, "\n".join(apaches[name]))
