"""The runs of playbooks in the journal: what was begun, what was done, and how it ended.

The journal of changes holds their entries too, under ids of the same kind:

    playbook            the file's text, the parameters, its author, the machine and the cluster
    playbook-resumed    a run that continues it, with the text of an edited file; playbook-rollback: one that undoes it
    playbook-items      what a loop goes through, found out when it began
    playbook-step       a step began, began another attempt or ended; `value`: what it registers
    playbook-ended      how the run, or the rollback, ended

A step is named by its place: '2', and in a loop '3.broker=2.1'. Changes write their own plans, which name run and step
in `part_of`. Whoever has the journal can go on, on another machine too.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from logctl.admin.changes.history import DONE, INTERRUPTED, OF_PLAYBOOKS, RUNNING, UNDONE, History, JournalledPlan
from logctl.admin.changes.journal import Journal, entry_time, written_by
from logctl.admin.contexts.session import Session
from logctl.admin.runner import ChangeRun, Origin, resumed_run
from logctl.common.errors import LogctlError, UsageError
from logctl.security.secrets import concealed

BEGUN: Final = "begun"
SKIPPED: Final = "skipped"
FAILED: Final = "failed"
TAKEN_BACK: Final = "taken back"
STAYS: Final = "stays"
OVER: Final = (DONE, SKIPPED, TAKEN_BACK, STAYS)
"""States of a step that is not done again."""


class PlaybookStepRecord(NamedTuple):
    """What became of a step. `state`: begun, done, skipped, failed, taken back or stays (it has no undo).
    `started`: an attempt got as far as the cluster or a machine, so that there may be something to undo. `attempt`: the
    number of the current or last attempt. `succeeded`: the results of the hosts that further attempts leave out."""

    key: str
    title: str
    state: str
    value: Any = None
    error: str = ""
    started: bool = True
    attempt: int = 1
    succeeded: Mapping[str, Any] | None = None


class PlaybookRecord:
    """One run. `parameters`: as they were given, with the defaults."""

    def __init__(self, run_id: str, begun: Mapping[str, Any]) -> None:
        self.run_id = run_id
        self.at: str = begun["at"]
        self.by: str = begun["by"]
        self.pid: int = begun["pid"]
        self.name: str = begun["name"]
        self.source: str = begun["source"]
        self.path: str = begun.get("path", self.source)
        self.text: str = begun["text"]
        self.parameters: dict[str, Any] = dict(begun["parameters"])
        self.context: str | None = begun["context"]
        self.bootstrap: str = begun["bootstrap"]
        self.brokers: str = begun.get("brokers", "")
        self.command_config: str | None = begun["command_config"]
        self.services: dict[str, str] = dict(begun.get("services") or {})
        self.cluster_id: str | None = begun["cluster_id"]
        self.steps: dict[str, PlaybookStepRecord] = {}
        self.items: dict[str, list[Any]] = {}
        self.unplanned: list[str] = []
        self.outcome: str | None = None
        self.error = ""
        self.running = False
        self.is_rollback = False

    @property
    def state(self) -> str:
        """running, done, failed, interrupted, undone or partly undone."""
        return RUNNING if self.running else self.outcome or INTERRUPTED

    def is_over(self, key: str) -> bool:
        return key in self.steps and self.steps[key].state in OVER

    def has_started(self, key: str) -> bool:
        """Whether the step may have had an effect, or its loop has begun: its `when` is not evaluated again then."""
        return key in self.items or (key in self.steps and self.steps[key].started)

    def add(self, entry: Mapping[str, Any]) -> None:
        """Take in an entry that follows."""
        event = entry["event"].removeprefix(f"{OF_PLAYBOOKS}-")
        if event == "step":
            record = PlaybookStepRecord(**{name: entry[name] for name in PlaybookStepRecord._fields if name in entry})
            earlier = self.steps.pop(record.key, None)  # the order is that of the last entries
            if earlier is not None and earlier.succeeded and record.state == BEGUN:
                record = record._replace(succeeded={**earlier.succeeded, **(record.succeeded or {})})
            self.steps[record.key] = record
        elif event == "items":
            self.items[entry["key"]] = entry["items"]
        elif event == "unplanned":
            self.unplanned += [f"{entry['key']} {sentence}" for sentence in entry["sentences"]]
        elif event in ("resumed", "rollback"):
            self.outcome, self.error, self.pid = None, "", entry["pid"]
            self.is_rollback = event == "rollback"
            if "text" in entry:
                self.text, self.source, self.parameters = entry["text"], entry["source"], dict(entry["parameters"])
        elif event == "ended":
            self.outcome, self.error = entry["outcome"], entry["error"]


class PlaybookRuns(NamedTuple):
    """All runs of a journal, the oldest first."""

    records: tuple[PlaybookRecord, ...]

    def find(self, wanted: str) -> PlaybookRecord:
        """The run with this id, or the only one whose id begins so; 'last': the newest. Raises UsageError."""
        if wanted == "last" and self.records:
            return self.records[-1]
        found = [one for one in self.records if wanted and one.run_id.startswith(wanted.lower())]
        if len(found) == 1:
            return found[0]
        if found:
            raise UsageError(
                f"{wanted!r} matches several playbook run ids: {', '.join(one.run_id for one in found[:5])}",
                "give the whole id of the playbook run",
            )
        raise UsageError(
            f"the audit journal has no playbook run {wanted!r}", "`logctl playbook history` lists the playbook runs"
        )


def read_runs(journal: Journal) -> PlaybookRuns:
    """Raises UsageError for a journal that cannot be read. A damaged line is left out; `logctl audit` reports it."""
    records: dict[str, PlaybookRecord] = {}
    for entry in journal.entries():
        if entry is None or not entry["event"].startswith(OF_PLAYBOOKS):
            continue
        try:
            if entry["event"] == OF_PLAYBOOKS:
                records[entry["id"]] = PlaybookRecord(entry["id"], entry)
            else:
                records[entry["id"]].add(entry)
        except (LookupError, TypeError, ValueError):
            continue
    for record in records.values():
        record.running = record.outcome is None and journal.is_running(record.run_id)
    return PlaybookRuns(tuple(records.values()))


def plans_of(history: History, run_id: str, key: str) -> list[JournalledPlan]:
    """The plans that a step of a run has carried out, the newest last; not those that take others back."""
    return [one for one in history.records if one.part_of == f"{run_id}:{key}" and one.undoes is None]


def taken_up(session: Session, record: JournalledPlan, command: str = "") -> ChangeRun | None:
    """What is left of a plan that a step has begun; None when the step must be planned anew."""
    if not record.steps:
        return None
    origin = Origin(command, resumes=record.plan_id)
    try:
        return resumed_run(session, record, origin)
    except UsageError:
        return None


class RunJournal:
    """Writes the entries of one run, and holds it as its own. Raises Declined when the journal cannot be written, or
    when another process carries the run out."""

    def __init__(self, journal: Journal) -> None:
        self._journal = journal
        self._lock: int | None = None
        self.run_id = ""

    def begin(self, facts: Mapping[str, Any]) -> None:
        """A new run. `facts`: what `PlaybookRecord` reads of the first entry."""
        self.run_id, self._lock = self._journal.new_id()
        self._write("", **written_by(), **facts)

    def take_up(self, record: PlaybookRecord, event: str, **edited: Any) -> None:
        """Go on with a run: 'resumed', or 'rollback'."""
        self.run_id = record.run_id
        self._lock = self._journal.take(record.run_id)
        self._write(event, **written_by(), **edited)

    def turn_back(self) -> None:
        """From here on the run is taken back."""
        self._write("rollback", **written_by())

    def items(self, key: str, items: list[Any]) -> None:
        self._write("items", key=key, items=items)

    def unplanned(self, key: str, sentences: list[str]) -> None:
        self._write("unplanned", key=key, sentences=sentences)

    def step(self, record: PlaybookStepRecord) -> None:
        self._write("step", **record._replace(succeeded=None)._asdict())

    def host_succeeded(self, record: PlaybookStepRecord, host: str, result: Mapping[str, Any]) -> None:
        """Each entry has the result of a single host; `PlaybookRecord` joins them."""
        self._write("step", **record._replace(succeeded={host: result})._asdict())

    def ended(self, outcome: str, error: LogctlError | None = None) -> None:
        """Best effort: a run without an end reads as interrupted."""
        if self._lock is None:
            return
        whole = False
        try:
            self._write("ended", outcome=outcome, error="" if error is None else error.message)
            whole = True
        except LogctlError:
            pass
        finally:
            self._journal.release(self.run_id, self._lock, whole)
            self._lock = None

    def _write(self, event: str, **more: Any) -> None:
        name = f"{OF_PLAYBOOKS}-{event}" if event else OF_PLAYBOOKS
        self._journal.append({"id": self.run_id, "at": entry_time(), "event": name, **concealed(more)})


def outcome_of_rollback(record: PlaybookRecord) -> str:
    return "partly undone" if any(one.state == STAYS for one in record.steps.values()) else UNDONE
