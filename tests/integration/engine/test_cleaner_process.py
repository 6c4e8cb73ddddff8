"""Rounds of compaction in the process beside the node."""

from __future__ import annotations

import io
import subprocess
import sys
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import pytest
from support.fakes.compaction import committed, table
from support.generators.logs import NOW, append, batch, real_log

from logctl.engine.log.compaction.dirtiness import measure, plan_round
from logctl.engine.log.compaction.plan import CleanedGroup, DamagedSegment, Round
from logctl.engine.log.disk import DiskFault, RealDisk
from logctl.engine.log.log import Log, LogConfig
from logctl.engine.storage import cleaner_process
from logctl.engine.storage.cleaner_process import CleanerProcess


@pytest.fixture(scope="module")
def process() -> Iterator[CleanerProcess]:
    process = CleanerProcess()
    yield process
    process.close()


@pytest.fixture
def log(tmp_path: Path) -> Log:
    log = real_log(tmp_path, config=LogConfig(segment_bytes=1000, cleanup_policy=frozenset({"compact"})))
    for number in range(20):
        append(log, batch(2, size=60, key=b"%d" % (number % 3)))
    log.flush()
    return log


def begun(process: CleanerProcess, log: Log) -> Round:
    found = measure(log, 0, log.end_offset, NOW)
    plan = plan_round(RealDisk(), log, found, NOW, dedupe_buffer_bytes=1 << 20, load_factor=0.9)
    assert plan is not None
    return process.new_round(plan)


def finish(cleaning: Round, log: Log) -> None:
    while (step := cleaning.advance()) is not None:
        if isinstance(step, CleanedGroup):
            assert log.retention.replace_segments(step.replaced, step.cleaned, NOW)


def test_the_log_is_cleaned(process: CleanerProcess, log: Log) -> None:
    before, size = table(committed(log)), log.size_bytes
    cleaning = begun(process, log)
    finish(cleaning, log)
    assert cleaning.end_offset == log.segments[-1].base
    assert cleaning.stats.after_bytes < cleaning.stats.before_bytes < size
    assert table(committed(log)) == before


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_numpy_starts_no_threads(process: CleanerProcess, log: Log) -> None:
    finish(begun(process, log), log)
    assert process._process is not None
    assert len(list(Path(f"/proc/{process._process.pid}/task").iterdir())) == 1


@pytest.mark.parametrize("missing_bytes", [0, 10], ids=["before the answer", "within the request"])
def test_the_process_ends_quietly_when_the_node_is_killed(
    log: Log, missing_bytes: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    request = io.BytesIO()
    cleaner_process._send(request, begun(CleanerProcess(), log)._plan)
    monkeypatch.setattr(subprocess, "Popen", partial(subprocess.Popen, stderr=subprocess.PIPE))
    with cleaner_process._started() as child:
        child.stdout.close()
        child.stdin.write(request.getvalue()[: request.tell() - missing_bytes])
        child.stdin.close()
        assert child.stderr.read() == b""


def test_damage_is_reported_with_its_position(process: CleanerProcess, log: Log) -> None:
    path = Path(log.segments[2].path(".log"))
    data = bytearray(path.read_bytes())
    data[-1] ^= 1
    path.write_bytes(data)
    with pytest.raises(DamagedSegment, match=f"checksum at position .* of {path}") as caught:
        finish(begun(process, log), log)
    assert caught.value.suspicion.base == log.segments[2].base


def test_a_process_that_is_gone_is_a_fault_that_passes(process: CleanerProcess, log: Log) -> None:
    cleaning = begun(process, log)
    cleaning.advance()
    while not list(Path(log.path).glob("*.cleaned")):
        cleaning.advance()
    process.close()
    with pytest.raises(DiskFault, match=r"Cleaning .*orders-0 failed: the log cleaner process has ended") as caught:
        cleaning.advance()
    assert "memory" in caught.value.hint
    cleaning.abandon()
    assert not list(Path(log.path).glob("*.cleaned"))
    finish(begun(process, log), log)
