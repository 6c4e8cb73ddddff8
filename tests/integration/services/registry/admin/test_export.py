"""An import of schemas that is interrupted or killed."""

from __future__ import annotations

import signal
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from support.clusters.registry import Reply
from support.clusters.subjects import contents, logctl, proxy
from support.shared.subjects_export import folder, is_registration, source

__all__ = ["folder", "source"]


@contextmanager
def signalled_import(registry, folder: Path, number: signal.Signals) -> Iterator[list[str]]:
    """An import whose process got the signal while it registered the subject gone. Yields its arguments."""
    started, processes = threading.Event(), []

    def signal_once(method: str, path: str) -> Reply | None:
        if not (is_registration(method, path, "gone") and started.wait(60) and processes[0].poll() is None):
            return None
        processes[0].send_signal(number)
        processes[0].wait()
        return Reply(0, None)

    with proxy(registry, signal_once) as url:
        arguments = ["schema", "import", str(folder), "-y", "--registry", url, "--timeout", "60s"]
        with subprocess.Popen([sys.executable, "-m", "logctl", *arguments]) as process:
            processes.append(process)
            started.set()
        yield arguments


def test_ctrl_c_restores_the_mode(folder, registry):
    with signalled_import(registry, folder, signal.SIGINT):
        assert "old address" in registry.get("/subjects")
        assert "gone" not in registry.get("/subjects?deleted=true")
        assert registry.send("GET", "/mode/gone").status == 404


@pytest.mark.parametrize("continuation", ["resume", "repeat", "undo"])
def test_no_subject_stays_in_import_mode_after_a_kill(source, folder, registry, continuation):
    before = contents(registry)
    with signalled_import(registry, folder, signal.SIGKILL) as arguments:
        assert registry.get("/mode/gone") == {"mode": "IMPORT"}
        logctl(*(arguments if continuation == "repeat" else ("audit", continuation, "last", "-y")))
    assert registry.send("GET", "/mode/gone").status == 404
    assert contents(registry) == (before if continuation == "undo" else contents(source))
