"""Runs changes, and checks the laws after every command."""

from contextlib import suppress
from enum import Enum
from typing import NamedTuple

from support.allowances import allowed_again
from support.change_laws.operator import Crash
from support.change_laws.prediction import predict, resource_of, stated_facts

from logctl.admin.changes.registry import changes
from logctl.admin.changes.risk import Risk

_USAGE_ERROR, _PARTLY_DONE = 2, 4


class Law(Enum):
    DRY_RUN = "a dry run changes nothing"
    REFUSAL = "a refused change changes nothing"
    EFFECT = "the effect equals the plan, and nothing else changes"
    UNDO = "an undo restores what it says that it restores"
    RESUME = "an interrupted change that is resumed ends as planned"
    RISK = "no plan is assessed above the risk that its command declares"


class BrokenLaw(AssertionError):
    def __init__(self, law, evidence):
        super().__init__(f"broken law: {law.value}\n{evidence}")
        self.law = law


class Applied(NamedTuple):
    """A journalled plan, with the states before and after its run."""

    plan_id: str
    plan: dict
    before: dict
    after: dict
    has_crashed: bool


class Judge:
    """Knows the cluster's `state`, and prints each command, so that pytest shows the history of a failure."""

    def __init__(self, reader):
        self._reader = reader
        self.state = reader.read()

    def prepare(self, operator, line):
        """Run a script of Apache's, which is not judged."""
        result = self._run(operator, f"{line} --bootstrap-server {operator.bootstrap}")
        assert result.code == 0, result.err

    def preview(self, operator, line):
        """Return the command's plan. If the dry run refuses the command, check the real refusal and return None."""
        before = self.state
        result = self._run(operator, f"{line} --dry-run -o json")
        self._expect(Law.DRY_RUN, before)
        _require(Law.DRY_RUN, not operator.writes, f"the dry run wrote {operator.writes}")
        if result.code:
            self._refuse(operator, line)
            return None
        _require_declared_risk(line, result.json)
        for change in result.json["changes"]:
            self._expect(Law.EFFECT, before | stated_facts(change, "before"))
        return result.json

    def apply(self, operator, line, plan, crash_after=None):
        """Run a previewed command, and resume it after a crash. Return None if there was nothing to do."""
        before = self.state
        try:
            result = self._run(operator, f"{line} -y", crash_after)
            law, plan_id = Law.EFFECT, operator.plan_id
        except Crash:
            law, plan_id = Law.RESUME, operator.plan_id
            finisher = operator if "--password" in line else operator.deputy
            allow = "" if finisher is operator else allowed_again(line)
            result = self._run(finisher, f"audit resume {plan_id} -y {allow}")
            if result.code == _USAGE_ERROR and "--password" in line:  # the journal keeps no secrets
                result = self._run(operator, f"{line} -y")
                plan_id = operator.plan_id
        _require(law, result.code == 0, result.err)
        self._expect(law, predict(before, plan))
        return Applied(plan_id, plan, before, self.state, law is Law.RESUME) if plan["steps"] else None

    def abandon(self, operator, line, crash_after):
        """Let a previewed, reversible command crash, and undo what the command did until then."""
        before = self.state
        with suppress(Crash):
            self._run(operator, f"{line} -y", crash_after)
        self._undo_unfinished(operator, before)

    def undo(self, operator, applied, crash_after=None):
        """Undo a plan. A reversible plan must be undone in full, unless the cluster has changed since."""
        operator, line = (
            operator.deputy,
            f"audit undo {applied.plan_id} --allow topics-stranded,receiver-deletes-records",
        )
        is_promised = is_reversible(applied.plan) and self.state == applied.after
        plan = self.preview(operator, line)
        if plan is None:
            _require(Law.UNDO, not is_promised, "the undo of a reversible plan was refused")
            return None
        undone = self.apply(operator, line, plan, crash_after)
        named = {resource_of(change) for change in plan["changes"]}
        changed = differences(applied.before, applied.after)
        changed = [fact for fact in changed if is_promised or not _is_lasting_growth(fact, plan)]
        self._expect_restored(applied.before, [fact for fact in changed if is_promised or fact[:2] in named])
        return undone

    def _refuse(self, operator, line):
        """A plan goes on after a refused step. The command must then say so, and be reversible in full."""
        before = self.state
        code = self._run(operator, f"{line} -y").code
        _require(Law.REFUSAL, code, "only the dry run refused the change")
        if code == _PARTLY_DONE:
            self._undo_unfinished(operator, before)
        else:
            self._expect(Law.REFUSAL, before)

    def _undo_unfinished(self, operator, before):
        result = self._run(operator.deputy, f"audit undo {operator.plan_id} -y")
        _require(Law.UNDO, result.code == 0, result.err)
        self._expect_restored(before, differences(before, self.state))

    def _run(self, operator, line, crash_after=None):
        print(f"{operator.name}$ logctl {line}")
        try:
            result = operator.run(line, crash_after)
        except Crash:
            print(f"    crashed after {', '.join(operator.writes)}")
            self._reader.await_brokers()
            raise
        self.state = self._reader.read()
        if result.code:
            print(f"    exit code {result.code}: {result.err.strip()}")
        return result

    def _expect_restored(self, before, facts):
        """An undo restores the preferred leader, but Kafka cannot elect any other."""
        restored = {fact: self._restored_value(before, fact) for fact in facts if fact.field != "leader"}
        self._expect(Law.UNDO, self.state | restored)

    def _restored_value(self, before, fact):
        """An offset whose records were deleted comes back as the log start, from which a consumer skips nothing."""
        value = before.get(fact)
        if value is None or not fact.field.startswith("offsets."):
            return value
        topic, _, number = fact.field.removeprefix("offsets.").rpartition("-")
        return max(value, self.state.get(("partition", f"{topic}:{number}", "start"), 0))

    def _expect(self, law, expected):
        wrong = [
            f"{' '.join(fact)}: expected {expected.get(fact)!r}, found {self.state.get(fact)!r}"
            for fact in differences(expected, self.state)
        ]
        _require(law, not wrong, "\n".join(wrong))


def _is_lasting_growth(fact, undo):
    """Return whether the fact is the partition count of a topic of which the undo states only other fields."""
    states = (change["after"] for change in undo["changes"] if resource_of(change) == fact[:2])
    return fact.field == "partitions" and any(state is not None and "partitions" not in state for state in states)


def is_reversible(plan):
    return bool(plan["steps"]) and all(step["undo"] for step in plan["steps"])


def _require_declared_risk(line, plan):
    """A playbook confirms a step that it cannot plan yet with the declared risk. An undo is no step of a playbook."""
    if not line.startswith("audit "):
        [declared] = (change.risk for change in changes() if f"{line} ".startswith(f"{change.name} "))
        for step in plan["steps"]:
            _require(Law.RISK, Risk[step["risk"].upper()] <= declared, f"{step['risk']}, but declared {declared.name}")


def differences(state, other):
    return sorted(fact for fact in state.keys() | other.keys() if state.get(fact) != other.get(fact))


def _require(law, holds, evidence):
    if not holds:
        raise BrokenLaw(law, evidence)
