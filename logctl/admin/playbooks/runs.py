"""The runs of playbooks in the journal: what was begun, what was done, and how it ended.

The journal of changes holds their entries too, under ids of the same kind:

    playbook            the file's text, the parameters, its author, the machine and the cluster
    playbook-resumed    a run that continues it, with the text of an edited file; playbook-rollback: one that undoes it
    playbook-items      what a loop goes through, found out when it began
    playbook-step       a step began, began another attempt or ended; `value`: what it registers
    playbook-ended      how the run, or the rollback, ended

A step is named by its place: '2', and in a loop '3.broker=2.1'. Changes write their own plans, which name run and step
in `part_of`. On a shared cluster, other machines get a part of each entry (`journal/playbook_entries.py`), and
check that part before they continue the run (`takeover.py`).
"""

from __future__ import annotations

from collections.abc import Mapping
from copy import copy
from typing import Any, Final, NamedTuple

from logctl.admin.journal.history import DONE, INTERRUPTED, OF_PLAYBOOKS, RUNNING, UNDONE, History, JournalledPlan
from logctl.admin.journal.journal import Journal, entry_time, written_by
from logctl.admin.journal.journals import journal_to_read
from logctl.admin.journal.playbook_entries import parameters_digest, published_key, text_digest
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import Declined, LogctlError, StalePlan, UsageError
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
    number of the current or last attempt. `succeeded`: the results of the hosts that further attempts leave out.
    `kind` and `undo` describe the step to a machine that lacks the playbook."""

    key: str
    title: str
    state: str
    value: Any = None
    error: str = ""
    started: bool = True
    attempt: int = 1
    succeeded: Mapping[str, Any] | None = None
    kind: str = ""
    undo: str = ""


class PlaybookRecord:
    """One run. `parameters`: as they were given, with the defaults. `journal`: has the plans of its steps."""

    def __init__(self, run_id: str, begun: Mapping[str, Any], journal: Journal) -> None:
        self.run_id = run_id
        self.journal = journal
        self.at: str = begun["at"]
        self.by: str = begun["by"]
        self.pid: int = begun["pid"]
        self.name: str = begun["name"]
        self.path: str = begun.get("path", begun["source"])
        self._set_playbook(begun)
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
        self.last_by = self.by
        self.entry_count = 1
        self.is_shared = "serial" in begun
        self.is_foreign = self.has_foreign_entries = bool(begun.get("foreign"))
        self.order: dict[str, None] = {}
        """The published keys of the steps, in the order in which the steps began."""
        self.finished_here: set[str] = set()
        self.reported: set[str] = set()
        """The published keys of the steps on which other machines have worked."""
        self.reported_items: dict[str, list[Any]] = {}
        self.is_repeated = False
        """`playbook run` continues the run, so no operator has chosen it."""
        self.warnings: list[str] = []
        self.due_again: set[str] = set()
        """The finished steps that no longer hold, and that the operator wants repeated."""

    def _set_playbook(self, entry: Mapping[str, Any]) -> None:
        self.text: str = entry.get("text", "")
        self.source: str = entry.get("source", "")
        self.parameters: dict[str, Any] = dict(entry["parameters"])
        self.digest: str = entry.get("digest") or text_digest(self.text)
        self.parameters_digest: str = entry.get("parameters_digest") or parameters_digest(self.parameters)

    def copy(self) -> PlaybookRecord:
        """Return a record that can change independently."""
        twin = copy(self)
        vars(twin).update({name: copy(value) for name, value in vars(self).items()})
        return twin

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
        is_foreign = bool(entry.get("foreign"))
        self.entry_count += 1
        self.has_foreign_entries |= is_foreign
        if event == "step":
            fields = {name: entry[name] for name in PlaybookStepRecord._fields if name in entry}
            self._add_step(PlaybookStepRecord(**fields), is_foreign)
        elif event == "items":
            (self.reported_items if is_foreign else self.items)[entry["key"]] = entry["items"]
        elif event == "unplanned":
            self.unplanned += [f"{entry['key']} {sentence}" for sentence in entry["sentences"]]
        elif event in ("resumed", "rollback"):
            self.outcome, self.error, self.pid, self.last_by = None, "", entry["pid"], entry["by"]
            self.is_rollback |= event == "rollback"
            if "parameters" in entry and is_foreign == self.is_foreign:
                self._set_playbook(entry)
        elif event == "ended":
            self.outcome, self.error = entry["outcome"], entry["error"]

    def _add_step(self, record: PlaybookStepRecord, is_foreign: bool) -> None:
        """Note a step's state. Of a step that ended here, another machine can only report the rollback."""
        public = published_key(record.key)
        if is_foreign and public in self.finished_here:
            if record.state in (TAKEN_BACK, STAYS):
                key = next(key for key in (public, *self.steps) if key in self.steps and published_key(key) == public)
                self.steps[key] = self.steps[key]._replace(state=record.state)
            return
        if is_foreign:
            self.reported.add(public)
        elif record.state in (DONE, SKIPPED):
            self.finished_here.add(public)
        self.order.setdefault(public)
        earlier = self.steps.pop(record.key, None)  # the order is that of the last entries
        if earlier is not None and earlier.succeeded and record.state == BEGUN:
            record = record._replace(succeeded={**earlier.succeeded, **(record.succeeded or {})})
        self.steps.pop(public, None)
        self.steps[record.key] = record

    def step_of(self, plan: JournalledPlan) -> str | None:
        """Return the published key of the step that made the plan; None for an undo, and for another run's plan.
        Another machine's plan counts only for a step on which another machine has worked."""
        run_id, _, key = (plan.part_of or "").partition(":")
        if run_id != self.run_id or plan.undoes is not None:
            return None
        return None if plan.is_foreign and published_key(key) not in self.reported else published_key(key)


class PlaybookRuns(NamedTuple):
    """All runs of a journal, the oldest first."""

    records: tuple[PlaybookRecord, ...]

    def find(self, wanted: str) -> PlaybookRecord:
        """Return the run with this id or unique prefix, or this machine's newest for 'last'. Raises UsageError."""
        if wanted == "last" and (own := [record for record in self.records if not record.is_foreign]):
            return own[-1]
        found = [one for one in self.records if wanted and one.run_id.startswith(wanted.lower())]
        if len(found) == 1:
            return found[0]
        if found:
            raise UsageError(
                f"{wanted!r} matches several playbook run ids: {', '.join(one.run_id for one in found[:5])}",
                "give the whole id of the playbook run",
            )
        raise UsageError(
            f"the audit journal has no playbook run {wanted!r}",
            f"{Command('playbook history')} lists the playbook runs",
        )


def read_runs(journal: Journal) -> PlaybookRuns:
    """Raises UsageError for a journal that cannot be read. A damaged line is left out; `logctl audit` reports it."""
    records: dict[str, PlaybookRecord] = {}
    for entry in journal.entries():
        if entry is None or not entry["event"].startswith(OF_PLAYBOOKS):
            continue
        try:
            if entry["event"] == OF_PLAYBOOKS:
                records[entry["id"]] = PlaybookRecord(entry["id"], entry, journal)
            else:
                records[entry["id"]].add(entry)
        except LookupError, TypeError, ValueError:
            continue
    for record in records.values():
        record.running = record.outcome is None and journal.is_running(record.run_id)
    return PlaybookRuns(tuple(records.values()))


def refuse_outdated(cluster: Cluster, record: PlaybookRecord) -> None:
    """Raise StalePlan if another process has worked on the run since the record was read."""
    for present in read_runs(journal_to_read(cluster, whole=True) if record.is_shared else Journal()).records:
        if present.run_id == record.run_id and present.entry_count > record.entry_count:
            raise StalePlan(f"playbook run {record.run_id} has changed since this plan was made", "plan it again")


def refusal_to_continue(record: PlaybookRecord, reason: str) -> Declined:
    """Return the error for a run whose reported progress cannot be used."""
    rollback = f"undo its changes with {Command(t'playbook rollback {record.run_id}')}"
    if record.is_repeated:
        return Declined(
            f"the interrupted run {record.run_id} of this playbook is not continued automatically: {reason}",
            f"review the run with {Command(t'playbook resume {record.run_id} --playbook FILE')}, {rollback}, or add "
            "--new to start from the cluster as it is",
        )
    return Declined(
        f"playbook run {record.run_id} cannot continue on this machine: {reason}",
        f"continue the run on the machine of {record.last_by}, or {rollback}, without --playbook",
    )


def plans_of(history: History, record: PlaybookRecord, key: str) -> list[JournalledPlan]:
    """The plans that a step of a run has carried out, the newest last; not those that take others back."""
    public = published_key(key)
    return [plan for plan in history.records if record.step_of(plan) == public]


class RunJournal:
    """Writes the entries of one run, and holds it as its own. Raises Declined when the journal cannot be written, or
    when another process carries the run out."""

    def __init__(self, journal: Journal) -> None:
        self._journal = journal
        self._lock: int | None = None
        self.run_id = ""
        self.record: PlaybookRecord
        """The run with the entries that were written so far."""

    def begin(self, facts: Mapping[str, Any]) -> None:
        """A new run. `facts`: what `PlaybookRecord` reads of the first entry."""
        self.run_id, self._lock = self._journal.new_id()
        self._write("", **written_by(), **facts)

    def take_up(self, record: PlaybookRecord, event: str, **edited: Any) -> None:
        """Go on with a run: 'resumed', or 'rollback'."""
        self.run_id, self.record = record.run_id, record.copy()
        self._lock = self._journal.take(record.run_id)
        self._write(event, **written_by(), **edited)

    def turn_back(self) -> None:
        """From here on the run is taken back."""
        self._write("rollback", **written_by())

    def items(self, key: str, items: list[Any], shared_fields: list[str]) -> None:
        self._write("items", key=key, items=items, fields=shared_fields)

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
        entry = {"id": self.run_id, "at": entry_time(), "event": name, **concealed(more)}
        self._journal.append(entry)
        if event:
            self.record.add(entry)
        else:
            self.record = PlaybookRecord(self.run_id, entry, self._journal)


def outcome_of_rollback(record: PlaybookRecord) -> str:
    return "partly undone" if any(one.state == STAYS for one in record.steps.values()) else UNDONE
