"""The plans of the journal: their progress, how they ended, and the last known state of their resources."""

from __future__ import annotations

from collections.abc import Mapping
from copy import copy
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.changes.action_groups import AUXILIARY, CLEANING_UP, REASSIGNING, RECOVERING_QUORUM, ROLLING
from logctl.admin.changes.consequence import ListedConsequence
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.plan_files import plan_from, state_file_owners
from logctl.admin.changes.skipped import Skipped, without_skipped
from logctl.admin.changes.snapshot import Resource, State
from logctl.admin.journal.journal import Journal
from logctl.admin.listings.wording import join_names
from logctl.admin.plugins import plugins
from logctl.common.advice import Command
from logctl.common.errors import Declined, UsageError

if TYPE_CHECKING:
    from logctl.admin.journal.listing import RulesOverride

DONE: Final = "done"
PARTLY: Final = "partly done"
FAILED: Final = "failed"
UNKNOWN: Final = "unknown"
INTERRUPTED: Final = "interrupted"
HANDED_OVER: Final = "handed over"
"""The cluster does the rest by itself; nothing waited for it."""
RUNNING: Final = "running"
UNDONE: Final = "undone"
PARTLY_UNDONE: Final = "partly undone"
OF_PLAYBOOKS: Final = "playbook"
"""Events of the journal that begin so belong to runs of playbooks (admin/playbooks/runs)."""
_STEPS_WIDTH: Final = 110
STATES: Final = (DONE, PARTLY, FAILED, UNKNOWN, INTERRUPTED, HANDED_OVER, RUNNING, UNDONE, PARTLY_UNDONE)


class StepRecord(NamedTuple):
    """What became of a step: 'not begun', 'begun' (no answer was written down), 'done', 'partly done', 'failed' or
    'unknown' (its answer was lost). `errors`: of its resources, and of itself, in sentences, and their `codes`."""

    state: str = "not begun"
    errors: tuple[str, ...] = ()
    codes: tuple[str, ...] = ()


class JournalledPlan:
    """One plan of the journal. `at`: when it was planned, `changed_at`: when something of it was last written, in UTC.
    `by`: user@host. `undone_by`: the id of the plan that took it back, `undoes`: of the one that this takes back.
    `part_of`: the playbook's run and its step, as 'ID:STEP'."""

    def __init__(self, plan_id: str, planned: Mapping[str, Any]) -> None:
        self.plan_id = plan_id
        self.at: str = planned.get("at", "")
        self.changed_at = self.at
        self.by: str = planned.get("by", "")
        self.login: str | None = planned.get("login")
        self.pid: int = planned.get("pid", 0)
        self.command: str = planned.get("command", "")
        self.context: str | None = planned.get("context")
        self.bootstrap: str = planned.get("bootstrap", "")
        self.brokers: str = planned.get("brokers", "")
        self.command_config: str | None = planned.get("command_config")
        self.undoes: str | None = planned.get("undoes")
        self.part_of: str | None = planned.get("part_of")
        self.release: str = planned.get("release", "")
        """The version of logctl that made the plan; empty up to 0.6.0."""
        self.document: Mapping[str, Any] = planned["plan"]
        self.is_foreign = bool(planned.get("foreign"))
        """The plan was read from a shared cluster, so nothing in it can be trusted."""
        self.is_continued_elsewhere = False
        self.is_shared = "serial" in planned
        """Other machines can read the plan, and so may have continued or undone the plan."""
        self.runner, self.runner_pid = self.by, self.pid
        """The user and the process that began or last resumed the plan."""
        self.steps: dict[int, StepRecord] = {}
        self.verified: dict[Resource, State] = {}
        self.restored: set[str] = set()
        """Topics whose temporary settings were taken back."""
        self.remaining: list[ListedConsequence] = []
        self.resumed_by: list[str] = []
        self.outcome: str | None = None
        self.error = ""
        self.running = False
        self.is_closed = False
        """A shared cluster no longer counts the plan as unfinished work."""
        self.undone_by: str | None = None
        self.undone_whole = False
        self.overrides = _overrides(planned)
        self.allowed: list[str] = [*planned.get("allowed", ())]
        """The kinds of harm that were allowed, at the start and at each resume."""
        self._skipped: Skipped = {}

    @property
    def title(self) -> str:
        return str(self.document.get("title", ""))

    @property
    def description(self) -> str:
        """Return what the plan does. All plans of the same state files have one title, so their steps are named, the
        destructive steps first."""
        if not (self.is_of_state_files and (steps := self.document["steps"])):
            return self.title
        steps = [step for step in steps if step["action"] not in AUXILIARY] or steps
        sentences = [step["sentence"] for step in sorted(steps, key=lambda step: step["risk"] != "destructive")]
        if len(work := join_names(sentences)) > _STEPS_WIDTH:
            first = sentences[0] if len(sentences[0]) <= _STEPS_WIDTH else f"{sentences[0][:_STEPS_WIDTH]}..."
            work = join_names([first, *sentences[1:]], 1)
        owners = state_file_owners(self.title)
        return f"{work} (state files of {f'owner {owners[0]}' if len(owners) == 1 else f'{len(owners)} owners'})"

    @property
    def is_of_state_files(self) -> bool:
        return bool(state_file_owners(self.title))

    @property
    def cluster_id(self) -> str | None:
        return self.document.get("cluster_id")

    @property
    def changes_cluster(self) -> bool:
        """Return False for a plan whose steps all work elsewhere, such as a backup."""
        kinds = {step["action"].partition(".")[0] for step in self.document["steps"]}
        return not kinds or bool(kinds.difference(*(plugin.kinds_outside_cluster for plugin in plugins())))

    @property
    def moves_replicas(self) -> bool:
        """Return whether the plan starts or cancels a reassignment."""
        return any(step["action"] in REASSIGNING for step in self.document["steps"])

    @property
    def recovers_quorum(self) -> bool:
        return any(step["action"] in RECOVERING_QUORUM for step in self.document["steps"])

    @property
    def restarts_nodes(self) -> bool:
        return any(step["action"] in ROLLING for step in self.document["steps"])

    @property
    def state(self) -> str:
        """Return the plan's state, which is one of STATES."""
        if self.running:
            return RUNNING
        if self.undone_by is not None:
            return UNDONE if self.undone_whole else PARTLY_UNDONE
        return self.outcome or INTERRUPTED

    def plan(self) -> Plan:
        """Parse the recorded plan. Raises UsageError if this version of logctl cannot read the plan."""
        plan = plan_from(self.document, f"plan {self.plan_id} in the audit journal")
        return without_skipped(plan, self._skipped)

    def without(self, skipped: Skipped) -> JournalledPlan:
        """Return a copy whose plan leaves out these resources."""
        record = copy(self)
        record._skipped = skipped
        return record

    def step(self, number: int) -> StepRecord:
        return self.steps.get(number, StepRecord())

    @property
    def done(self) -> frozenset[int]:
        """Return the steps that the cluster is known to have done."""
        return frozenset(number for number, step in self.steps.items() if step.state == DONE)

    @property
    def not_undone(self) -> list[str]:
        """What an undo has left as it is. The journal's format has these sentences, and no others, as the `warnings` of
        an undo."""
        return list(self.document.get("warnings") or ())

    def refuse_unsettled(self, verb: str) -> None:
        """Raise Declined if another process is running the plan, or the plan was undone. `verb` is 'resumed' or
        'undone', for the message."""
        if self.running:
            raise Declined(
                f"plan {self.plan_id} cannot be {verb}: "
                f"process {self.runner_pid} of {self.runner} is still running the plan",
                f"wait for logctl process {self.runner_pid} to finish, or stop that process",
            )
        if self.undone_by is not None and self.undone_whole:
            raise Declined(
                f"plan {self.plan_id} cannot be {verb}: it was undone by plan {self.undone_by}",
                f"to try to reapply plan {self.plan_id}, undo the plan that reverted it: run "
                f"{Command(t'audit undo {self.undone_by}')}",
            )

    # -- one entry after the other -----------------------------------------------------------------------------------

    def accepts_foreign(self, cluster_id: str | None, step: int | None = None) -> bool:
        """Return whether another machine can have worked on this plan, and on this step. Any other claim could make a
        resume repeat or skip a step that only this machine can run."""
        steps = self.document["steps"]
        if cluster_id != self.cluster_id or (step is not None and step >= len(steps)):
            return False
        if self.is_foreign:
            return True
        from logctl.admin.journal.shared_actions import SHARED_ARGUMENTS, can_take_over

        return can_take_over(self.document) and (step is None or steps[step]["action"] in SHARED_ARGUMENTS)

    def add(self, entry: Mapping[str, Any]) -> None:
        """Apply the plan's next journal entry. Raises LookupError, TypeError or ValueError for a malformed entry."""
        if entry.get("foreign"):
            if not self.accepts_foreign(entry["cluster_id"], entry.get("step")):
                return
            self.is_continued_elsewhere = True
        handle = {
            "resumed": self._on_resumed,
            "begun": self._on_begun,
            "outcome": self._on_outcome,
            "lost": self._on_lost,
            "verified": self._on_verified,
            "remains": self._on_remains,
            "restored": self._on_restored,
            "ended": self._on_ended,
        }.get(entry["event"])
        if handle is not None:
            handle(entry)
        self.changed_at = entry.get("at", self.changed_at)

    def _on_resumed(self, entry: Mapping[str, Any]) -> None:
        self.resumed_by.append(entry["by"])
        self.runner, self.runner_pid = entry["by"], entry.get("pid", 0)
        self.overrides += _overrides(entry)
        self.allowed = list(dict.fromkeys((*self.allowed, *entry.get("allowed", ()))))
        self.outcome, self.error, self.remaining = None, "", []

    def _on_begun(self, entry: Mapping[str, Any]) -> None:
        number = int(entry["step"])
        self.steps[number] = StepRecord("begun")
        self.restored.clear()
        for later in [index for index in self.steps if index > number] if self.resumed_by else ():
            if self.document["steps"][later]["action"] in CLEANING_UP:
                del self.steps[later]

    def _on_outcome(self, entry: Mapping[str, Any]) -> None:
        errors = [outcome["error"] for outcome in entry["outcomes"] if outcome["error"] is not None]
        some = PARTLY if len(errors) < len(entry["outcomes"]) else FAILED
        messages, codes = tuple(error["message"] for error in errors), tuple(filter(None, map(_error_code, errors)))
        self.steps[int(entry["step"])] = StepRecord(some if errors else DONE, messages, codes)

    def _on_lost(self, entry: Mapping[str, Any]) -> None:
        self.steps[int(entry["step"])] = StepRecord(UNKNOWN, (entry["error"]["message"],))

    def _on_verified(self, entry: Mapping[str, Any]) -> None:
        """Note the states. An undo relies on the topic ids that this machine saw, so another machine replaces none."""
        may_replace = self.is_foreign or not entry.get("foreign")
        for item in entry["resources"]:
            if (resource := Resource(item["kind"], item["name"])) not in self.verified or may_replace:
                self.verified[resource] = item["seen"]

    def _on_remains(self, entry: Mapping[str, Any]) -> None:
        self.remaining.append(entry["consequence"])

    def _on_restored(self, entry: Mapping[str, Any]) -> None:
        self.restored.add(entry["topic"])

    def _on_ended(self, entry: Mapping[str, Any]) -> None:
        self.outcome = str(entry["outcome"])
        self.error = (entry.get("error") or {}).get("message", "")


def _overrides(entry: Mapping[str, Any]) -> list[RulesOverride]:
    reason = entry.get("override_reason")
    return [{"by": entry["by"], "reason": reason, "broken_rules": entry["broken_rules"]}] if reason else []


class History(NamedTuple):
    """All plans of a journal, the oldest first. `damaged`: how many of its lines could not be read."""

    records: tuple[JournalledPlan, ...]
    damaged: int

    @property
    def own_records(self) -> tuple[JournalledPlan, ...]:
        """Return the plans that began on this machine. Only these can be 'last'."""
        return tuple(record for record in self.records if not record.is_foreign)

    def has(self, wanted: str) -> bool:
        """Return whether the id of any plan begins with this text."""
        return any(record.plan_id.startswith(wanted.lower()) for record in self.records)

    def candidates(self, wanted: str, *, for_undo: bool) -> History:
        """Return the plans that an undo or a resume can mean. A timer adds backups at any moment, so 'last' skips the
        plans that do not change the cluster, except to resume an interrupted plan."""
        if wanted != "last":
            return self
        kept = (
            record
            for record in self.own_records
            if record.changes_cluster or (not for_undo and record.state == INTERRUPTED)
        )
        return self._replace(records=tuple(kept) or self.records)

    def to_resume(self, wanted: str) -> JournalledPlan:
        """Find the plan to resume, as `find` does. Reassignments and rolling restarts last long, so changes that were
        finished meanwhile do not hide the cluster's last of each kind from 'last'."""
        newest = self.candidates(wanted, for_undo=False).find(wanted)
        if wanted != "last" or newest.state != DONE:
            return newest
        of_cluster = [record for record in self.own_records if newest.cluster_id in (None, record.cluster_id)]
        moving = [record for record in of_cluster if record.moves_replicas]
        rolling = [record for record in of_cluster if record.restarts_nodes]
        interrupted = [record for record in (*moving[-1:], *rolling[-1:]) if record.state == INTERRUPTED]
        return max(interrupted, key=self.records.index, default=newest)

    def to_undo(self, wanted: str, command: str = "audit undo") -> JournalledPlan:
        """Find the plan to undo, as `find` does. Raises Declined if 'last' is itself an undo, because undoing that
        would apply the change again. `command`: the words that take an id, for the hint."""
        record = self.candidates(wanted, for_undo=True).find(wanted)
        if wanted != "last" or not self._is_undo(record):
            return record
        unfinished = (
            f"finish the undo with {Command(t'audit resume {record.plan_id}')}; " if record.state != DONE else ""
        )
        raise Declined(
            f"the last change, plan {record.plan_id}, is itself an undo ({record.title}); "
            "undoing it would apply the original change again",
            f"{unfinished}to apply the change again, run {Command(t'{command.split()} {record.plan_id}')}; to undo "
            f"an earlier change, give its id from {Command('audit list')}",
        )

    def _is_undo(self, record: JournalledPlan) -> bool:
        """Return whether the plan is an undo. The undo of an undo applies the change again, and so counts as a
        change."""
        unvisited, is_inverted = {other.plan_id: other for other in self.records}, False
        while record.undoes is not None:
            if record.undoes not in unvisited:  # the plan has expired, or forged plans undo each other
                return not is_inverted
            record, is_inverted = unvisited.pop(record.undoes), not is_inverted
        is_rollback = any(step["arguments"].get("is_rollback") for step in record.document["steps"])
        return (is_rollback or record.command.split()[1:3] == ["reassign", "rollback"]) != is_inverted

    def find(self, wanted: str) -> JournalledPlan:
        """Return the plan with this id or unique id prefix, or this machine's newest for 'last'. Raises UsageError."""
        if wanted == "last" and (own := self.own_records):
            return own[-1]
        matches = [record for record in self.records if wanted and record.plan_id.startswith(wanted.lower())]
        if len(matches) == 1:
            return matches[0]
        if matches:
            ids = ", ".join(record.plan_id for record in matches[:5])
            raise UsageError(f"{wanted!r} matches several plan ids: {ids}", "give more characters of the plan id")
        hint = f"run {Command('audit list')} for the ids; another operator's change needs its id, and -b or -C"
        raise UsageError(f"the audit journal has no plan {wanted!r}", hint)


def read_history(journal: Journal) -> History:
    """Read all plans of the journal. A line that cannot be read is left out and counted. Raises UsageError."""
    records: dict[str, JournalledPlan] = {}
    damaged = 0
    for entry in journal.entries():
        if entry is not None and entry["event"].startswith(OF_PLAYBOOKS):
            continue
        if entry is None or not _add_entry(records, entry):
            damaged += 1
    for record in records.values():
        record.running = record.outcome is None and journal.is_running(record.plan_id)
        record.is_closed = record.plan_id in journal.closed_ids
        undone = records.get(record.undoes or "")
        if undone and record.outcome == DONE and (not record.is_foreign or undone.accepts_foreign(record.cluster_id)):
            undone.undone_by = record.plan_id
            undone.undone_whole = not record.not_undone
    return History(tuple(records.values()), damaged)


def _error_code(error: Mapping[str, str]) -> str:
    """Return the code of a journalled error. Releases up to 0.6.0 stored only the sentence."""
    return "other-producer" if error["message"].startswith("another producer writes") else error.get("code", "")


def _add_entry(records: dict[str, JournalledPlan], entry: Mapping[str, Any]) -> bool:
    plan_id = entry["id"]
    try:
        if entry["event"] == "planned":
            records[plan_id] = JournalledPlan(plan_id, entry)
        elif plan_id not in records and "serial" in entry:
            return True  # this machine has continued a plan that only its shared cluster has
        else:
            records[plan_id].add(entry)
    except LookupError, TypeError, ValueError, AttributeError:
        return False
    return isinstance(records[plan_id].document, Mapping)
