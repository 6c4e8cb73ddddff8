"""The journal of changes: one line of JSON for each event of a plan.

Theory of operation
-------------------
`journal.jsonl` lies in `$XDG_STATE_HOME/logctl` (by default `~/.local/state/logctl`), readable by its owner only. It is
only appended to. Each entry is one line, written with one lock held over all processes and flushed to the disk before
work goes on, so that a reader knows what may have been sent to the cluster:

    planned    user, time and host; the whole plan, from which it can be finished or undone
    begun      a step is about to be sent (kill -9 from here on: whether it was done is unknown)
    outcome    what the cluster answered for each resource of the step; `lost`: no answer came
    verified   resources that were seen as wanted, with what was seen
    remains    a part of the request that is not true, with the command for that part
    restored   a topic no longer has the temporary settings that the plan gave it
    ended      how it ended; resumed: a later run takes it up again

A line that a crash has cut short is ended by the next append, and reported when the journal is read. A plan without an
end counts as interrupted, and its outcome is read from the cluster.

While a plan runs, its process holds a lock on `running/ID`. The kernel releases it however the process ends, so
"running" is never guessed from a process id.

No secret enters: a plan's document leaves them out, and of the command line only the words that name the command are
kept.
"""

from __future__ import annotations

import json
import os
import re
import time
import zlib
from collections.abc import Iterator, Mapping, Sequence
from datetime import UTC, datetime
from itertools import count
from pathlib import Path
from typing import Any, Final, NamedTuple
from urllib.parse import quote

from logctl import __version__
from logctl.admin.changes.consequence import Consequence
from logctl.admin.changes.events import Outcomes
from logctl.admin.changes.executor import Recorder
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Resource, State
from logctl.common.errors import Declined, LogctlError, UsageError
from logctl.common.system.files import open_descriptor
from logctl.common.system.folders import state_home
from logctl.common.system.fsync import fsync, fsync_folder
from logctl.common.system.locks import is_locked, remove_locked, try_lock, wait_for_lock
from logctl.common.system.private_folders import make_private_folder
from logctl.common.system.users import machine_name, user_name
from logctl.security.secrets import concealed

_DIGITS: Final = "0123456789abcdefghjkmnpqrstvwxyz"
_TICKS_PER_S: Final = 32**3
_LOCK_PATIENCE_S: Final = 2.0


class Unwritable(Declined):
    """The journal cannot be written, so nothing is changed."""


class Invocation(NamedTuple):
    """What the journal keeps of how a change came about.

    `command`: its words ('logctl topic create'). `context`, `bootstrap`, `command_config`: how the cluster was reached.
    `undoes`: the id of the plan that this one takes back. `part_of`: the playbook's run and its step, as 'ID:STEP'.
    `brokers`: the addresses of the cluster's brokers, because the change may stop the broker at `bootstrap`.
    `override_reason`: why the operator has overridden the site's rules, of which the plan breaks `broken_rules`.
    `allowed`: the kinds of harm that the plan has, and that the operator has allowed.
    """

    command: str = ""
    context: str | None = None
    bootstrap: str = ""
    command_config: str | None = None
    undoes: str | None = None
    part_of: str | None = None
    brokers: str = ""
    override_reason: str | None = None
    broken_rules: tuple[str, ...] = ()
    allowed: tuple[str, ...] = ()


class Journal:
    """The journal in a folder; nothing is made there before the first entry."""

    is_shared = False
    """Whether the entries include those of a shared cluster."""
    fault = ""
    """Why the entries of a shared cluster are incomplete."""
    skipped = 0
    """The number of malformed entries in a shared cluster."""
    open_ids: frozenset[str] = frozenset()
    """The work that a shared cluster keeps as unfinished."""
    closed_ids: frozenset[str] = frozenset()
    """This machine's work that a shared cluster has received, and no longer keeps as unfinished."""
    unread_leases: frozenset[str] = frozenset()
    """The work that may be running, although it counts as interrupted."""

    def __init__(self, folder: Path | None = None) -> None:
        self.folder = folder or state_home()
        self.path = self.folder / "journal.jsonl"

    def unpublished(self, cluster_id: str | None) -> Path:
        """Return the folder that notes the work which a cluster's journal lacks. The folder exists once this machine
        has used that journal."""
        return self.folder / "unpublished" / f"cluster-{quote(cluster_id or '', safe='')}"

    def begin(self, plan: Plan, circumstances: Invocation) -> Recording:
        """Return a recorder of a plan that is about to be carried out."""
        return Recording(self, plan, circumstances)

    def resume(self, plan_id: str, circumstances: Invocation, step_numbers: Sequence[int] = ()) -> Recording:
        """Return a recorder that goes on with the entries of a plan. `step_numbers`: the number in that plan of each
        step that runs, if the steps were planned again."""
        return Recording(self, None, circumstances, plan_id, step_numbers)

    def append(self, entry: Mapping[str, Any]) -> None:
        """Add one entry and flush it to the disk. Raises Unwritable."""
        line = json.dumps(entry, ensure_ascii=True, separators=(",", ":")).encode() + b"\n"
        try:
            self._make_folder()
            self._append(line)
        except OSError as error:
            raise self._unwritable(error) from None

    def _make_folder(self) -> None:
        if not self.folder.is_dir():
            make_private_folder(self.folder)

    def _append(self, line: bytes) -> None:
        file = open_descriptor(self.path, os.O_RDWR | os.O_APPEND | os.O_CREAT)
        try:
            wait_for_lock(file)
            size = os.fstat(file).st_size
            os.lseek(file, max(size - 1, 0), os.SEEK_SET)
            if size and os.read(file, 1) != b"\n":
                line = b"\n" + line
            while line:
                line = line[os.write(file, line) :]
            fsync(file)
        finally:
            os.close(file)
        if size == 0:
            fsync_folder(self.folder)

    def _unwritable(self, error: OSError) -> Unwritable:
        return Unwritable(
            f"the audit journal {self.path} cannot be written: {error.strerror}",
            "a change that is not in the journal cannot be resumed or undone: make the journal's folder writable, "
            "name another folder with XDG_STATE_HOME, or set LOGCTL_JOURNAL=off to go ahead without a journal",
        )

    # -- reading -----------------------------------------------------------------------------------------------------

    def entries(self) -> Iterator[dict[str, Any] | None]:
        """Yield all entries in the order written; None for a line that cannot be read. Raises UsageError."""
        return self.entries_from(0)

    def entries_from(self, start: int) -> Iterator[dict[str, Any] | None]:
        """Yield the entries of the local file, from this byte on."""
        try:
            with self.path.open("rb") as lines:
                lines.seek(start)
                for line in lines:
                    if line.strip():
                        yield _read(line)
        except FileNotFoundError:
            return
        except OSError as error:
            raise UsageError(f"the audit journal {self.path} cannot be read: {error.strerror}") from None

    def is_running(self, plan_id: str) -> bool:
        """Return whether a process holds the plan's lock."""
        return is_locked(self.folder / "running" / plan_id)

    # -- running plans -------------------------------------------------------------------------------------------------

    def new_id(self) -> tuple[str, int]:
        """Allocate a plan id, and return the id with the descriptor of its lock. Ids sort by time."""
        while True:
            plan_id = _encoded(_next_tick(), 10)
            try:
                return plan_id, self._hold(plan_id, os.O_EXCL)
            except FileExistsError:
                continue
            except OSError as error:
                raise self._unwritable(error) from None

    def take(self, plan_id: str) -> int:
        """Lock a plan that is being resumed, and return the descriptor. Raises Declined while another process holds the
        lock."""
        until_s = time.monotonic() + _LOCK_PATIENCE_S
        while True:
            try:
                return self._hold(plan_id, 0)
            except BlockingIOError:
                if time.monotonic() > until_s:
                    hint = "wait for the other logctl process to finish, or stop that process"
                    raise Declined(f"plan {plan_id} is being carried out by another process", hint) from None
                time.sleep(0.02)
            except OSError as error:
                raise self._unwritable(error) from None

    def _hold(self, plan_id: str, flags: int) -> int:
        folder = self.folder / "running"
        self._make_folder()
        make_private_folder(folder)
        path = folder / plan_id
        file = open_descriptor(path, os.O_RDWR | os.O_CREAT | flags)
        try:
            if not try_lock(file) or not _is_same_file(file, path):
                raise BlockingIOError
        except BaseException:
            os.close(file)
            raise
        return file

    def release(self, plan_id: str, lock: int, whole: bool) -> None:
        """Release the plan's lock. With `whole`, the plan's end is recorded, and the lock file is removed."""
        if whole:
            remove_locked(self.folder / "running" / plan_id, lock)
        else:
            os.close(lock)


class Recording(Recorder):
    """The executor's recorder: writes down one run of one plan."""

    def __init__(
        self,
        journal: Journal,
        plan: Plan | None,
        circumstances: Invocation,
        plan_id: str | None = None,
        step_numbers: Sequence[int] = (),
    ) -> None:
        self._step_numbers = step_numbers
        self._journal = journal
        self._plan = plan
        self._circumstances = circumstances
        self._lock: int | None = None
        self.plan_id = plan_id

    def planned(self) -> None:
        """Lock the plan and record its start, before any step is sent. Raises Unwritable, and Declined when the plan
        runs elsewhere."""
        whereabouts = {**written_by(), **self._circumstances._asdict()}
        try:
            if self._plan is None:
                assert self.plan_id is not None
                self._lock = self._journal.take(self.plan_id)
                self._write("resumed", **whereabouts)
            else:
                self.plan_id, self._lock = self._journal.new_id()
                self._write("planned", **whereabouts, release=__version__, plan=self._plan.document())
        except BaseException:
            self._let_go(whole=True)
            raise

    def begun(self, number: int) -> None:
        self._write("begun", step=number)

    def outcome(self, number: int, outcomes: Outcomes) -> None:
        entries = [
            {**resource._asdict(), "error": None if error is None else _error_entry(error)}
            for resource, error in outcomes.items()
        ]
        self._write("outcome", step=number, outcomes=entries)

    def lost(self, number: int, error: LogctlError) -> None:
        self._write("lost", step=number, error=_error_entry(error))

    def verified(self, seen: Mapping[Resource, State]) -> None:
        entries = [{**resource._asdict(), "seen": concealed(state)} for resource, state in seen.items()]
        self._write("verified", resources=entries)

    def remains(self, consequence: Consequence) -> None:
        self._write("remains", consequence=concealed(consequence.document()))

    def ended(self, outcome: str, error: LogctlError | None) -> None:
        whole = False
        try:
            self._write("ended", outcome=outcome, error=None if error is None else _error_entry(error))
            whole = True
        finally:
            self._let_go(whole)

    def _let_go(self, whole: bool) -> None:
        if self._lock is not None and self.plan_id is not None:
            self._journal.release(self.plan_id, self._lock, whole)
            self._lock = None

    def _write(self, event: str, **more: Any) -> None:
        if "step" in more and self._step_numbers:
            more["step"] = self._step_numbers[more["step"]]
        self._journal.append({"id": self.plan_id, "at": entry_time(), "event": event, **more})


def written_by() -> dict[str, Any]:
    """Return the fields that name the author of a journal entry."""
    return {"by": author_name(), "pid": os.getpid()}


def owner_name(folder: Path) -> str:
    """Return the name of this user, machine and journal for a lease: letters, digits, '.', '_' and '-'."""
    who = re.sub(r"[^\w.-]+", "-", author_name().partition(" ")[0].replace("@", "-at-"), flags=re.ASCII)
    return f"{who[:180]}-{zlib.crc32(os.fsencode(folder.absolute())):08x}"


def author_name() -> str:
    """Return the user and the host; under sudo also the user who called it."""
    user = user_name()
    behind = os.environ.get("SUDO_USER")
    return f"{user}@{machine_name()}" + (f" (sudo of {behind})" if behind and behind != user else "")


def _error_entry(error: LogctlError) -> dict[str, Any]:
    details = {"failures": list(getattr(error, "failures", ())), "code": error.journal_code}
    given = {name: value for name, value in details.items() if value}
    return {"error": error.kafka_name, "message": error.message, **given}


def entry_time() -> str:
    """Return the current time in the format of journal entries."""
    return datetime.fromtimestamp(time.time(), UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def _next_tick() -> int:
    """Wait until the clock advances, and return the new tick. No earlier plan of this machine has that tick."""
    ticks = (time.time_ns() * _TICKS_PER_S // 10**9 for _ in count())
    present = next(ticks)
    return next(tick for tick in ticks if tick != present)


def _encoded(number: int, width: int) -> str:
    digits = []
    for _ in range(width):
        number, digit = divmod(number, 32)
        digits.append(_DIGITS[digit])
    return "".join(reversed(digits))


def _read(line: bytes) -> dict[str, Any] | None:
    try:
        entry = json.loads(line)
    except ValueError, RecursionError:
        return None
    whole = isinstance(entry, dict) and isinstance(entry.get("id"), str) and isinstance(entry.get("event"), str)
    return entry if whole else None


def _is_same_file(file: int, path: Path) -> bool:
    try:
        return os.path.samestat(os.fstat(file), path.stat())
    except FileNotFoundError:
        return False
