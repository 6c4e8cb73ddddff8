"""Rounds of compaction in a process of their own, beside the node.

Theory of operation. Python runs one thread at a time, and a round computes nearly all the time: in a thread of the node
it would delay every request. The process is started for a round, with a lower priority than the node, and ended when no
other round follows. The node sends a plan, and then a request for each step (`plan.Round`); both directions are
pickles. What exists once in each process, the disk and its open files, is sent by name. The process ends with the node:
on Linux the kernel sees to it, elsewhere the end of its input.
"""

from __future__ import annotations

import errno
import gc
import os
import pickle
import signal
import subprocess
import sys
from contextlib import suppress
from typing import IO, Any, Final, NamedTuple

from logctl.engine.log.compaction.plan import CleanedGroup, CleaningPlan, CleaningStats, Round, advanced
from logctl.engine.log.disk import CLEANED, DiskFault, RealDisk
from logctl.engine.log.segment import OpenFiles
from logctl.wire.errors import WireError

_LOWER_PRIORITY: Final = 5
_PR_SET_PDEATHSIG: Final = 1
_DISK, _FILES = "disk", "open files"
_OBJECTS_PER_COLLECTION: Final = 20_000
_ENVIRONMENT: Final = {
    # Each step allocates and frees some MiB, which glibc would return to the kernel and fault in again page by page.
    "MALLOC_MMAP_THRESHOLD_": str(16 << 20),
    "MALLOC_TRIM_THRESHOLD_": str(64 << 20),
    "OPENBLAS_NUM_THREADS": "1",  # importing numpy would start a spinning thread on each core
}
"""Defaults for the process; the node's environment overrides them."""


class _Answer(NamedTuple):
    """What a step gave, and how far the round is."""

    outcome: int | CleanedGroup | DiskFault | WireError | None
    end_offset: int
    stats: CleaningStats


class CleanerProcess:
    """The process, while there is one."""

    def __init__(self) -> None:
        self._process: subprocess.Popen[bytes] | None = None

    def new_round(self, plan: CleaningPlan) -> Round:
        return _RoundElsewhere(self, plan)

    @property
    def is_running(self) -> bool:
        return self._process is not None

    def ask(self, plan: CleaningPlan, *, begins: bool) -> _Answer:
        """Begin a round, or go on with it. Raises DiskFault when the process cannot be started or has ended."""
        if begins and self._process is None:
            self._process = _started()
        process = self._process
        local = {_DISK: plan.disk, _FILES: plan.segments[0].segment.open_files}
        try:
            assert process is not None
            assert process.stdin is not None
            assert process.stdout is not None
            _send(process.stdin, plan if begins else None)
            answer: _Answer = _Unpickler(process.stdout, local).load()
        except AssertionError, EOFError, OSError, ValueError, pickle.UnpicklingError:
            self.close()
            hint = "Check the kernel log for an out-of-memory kill of the log cleaner process"
            reason = "the log cleaner process has ended" + (f" with status {process.returncode}" if process else "")
            raise DiskFault("Cleaning", plan.directory, errno.ECHILD, hint, reason) from None
        return answer

    def close(self) -> None:
        """End it, also within a step."""
        process, self._process = self._process, None
        if process is None:
            return
        process.kill()
        process.wait()
        for pipe in (process.stdin, process.stdout):
            assert pipe is not None
            with suppress(BrokenPipeError):
                pipe.close()


class _RoundElsewhere:
    """A round in the other process (`plan.Round`)."""

    def __init__(self, process: CleanerProcess, plan: CleaningPlan) -> None:
        self.stats = CleaningStats()
        self.end_offset = plan.first_dirty_offset
        self._process = process
        self._plan = plan
        self._begins = True

    def advance(self) -> int | CleanedGroup | None:
        outcome, self.end_offset, self.stats = self._process.ask(self._plan, begins=self._begins)
        self._begins = False
        if isinstance(outcome, Exception):
            raise outcome
        if isinstance(outcome, CleanedGroup):
            own = {one.base: one.segment for one in self._plan.segments}
            return CleanedGroup([own[segment.base] for segment in outcome.replaced], outcome.cleaned)
        return outcome

    def abandon(self) -> None:
        self._process.close()
        disk, directory = self._plan.disk, self._plan.directory
        if disk.exists(directory):
            for name in disk.listdir(directory):
                if name.endswith(CLEANED):
                    disk.remove(f"{directory}/{name}")


def _started() -> subprocess.Popen[bytes]:
    command = [sys.executable, "-P", "-c", f"from {__name__} import main; main()"]
    try:
        return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=_ENVIRONMENT | os.environ)
    except OSError as error:
        raise DiskFault("Starting", " ".join(command), error.errno or errno.EIO) from None


class _Pickler(pickle.Pickler):
    def persistent_id(self, found: object) -> str | None:
        if isinstance(found, RealDisk):
            return _DISK
        return _FILES if isinstance(found, OpenFiles) else None

    def reducer_override(self, found: object) -> Any:
        """Exceptions as they are: their classes take other arguments than Exception has."""
        if isinstance(found, Exception):
            return _bare, (type(found), found.args), found.__dict__
        return NotImplemented


class _Unpickler(pickle.Unpickler):
    def __init__(self, source: IO[bytes], local: dict[str, object]) -> None:
        super().__init__(source)
        self._local = local

    def persistent_load(self, name: str) -> object:
        return self._local[name]


def _bare(kind: type[Exception], args: tuple[object, ...]) -> Exception:
    return kind.__new__(kind, *args)


def _send(target: IO[bytes], found: object) -> None:
    _Pickler(target, pickle.HIGHEST_PROTOCOL).dump(found)
    target.flush()


def main() -> None:
    """Answer requests until there are no more."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C is for the node, which stops this process
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # a killed node closes the pipes before this process is signalled
    os.nice(_LOWER_PRIORITY)
    _end_with_parent()
    gc.set_threshold(_OBJECTS_PER_COLLECTION)
    from logctl.engine.log.compaction.cleaner import Cleaning

    disk = RealDisk()
    local = {_DISK: disk, _FILES: OpenFiles(disk)}
    requests, answers = sys.stdin.buffer, sys.stdout.buffer
    cleaning: Round | None = None
    while True:
        try:
            plan = _Unpickler(requests, local).load()
        except EOFError, pickle.UnpicklingError:  # the node has ended, perhaps within a request
            return
        cleaning = cleaning if plan is None else Cleaning(plan)
        assert cleaning is not None
        outcome: int | CleanedGroup | DiskFault | WireError | None
        try:
            outcome = advanced(cleaning)
        except (DiskFault, WireError) as problem:
            outcome = problem
        _send(answers, _Answer(outcome, cleaning.end_offset, cleaning.stats))


def _end_with_parent() -> None:
    if sys.platform == "linux":
        import ctypes

        ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
