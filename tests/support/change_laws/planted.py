"""A fault for each law, to show that the judge notices the fault, and a harm for every plan."""

from support.change_laws.judge import Law

from logctl.admin import runner
from logctl.admin.changes import executor
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.effect import Effect
from logctl.admin.changes.risk import Risk
from logctl.admin.changes.state_check import Remaining
from logctl.admin.effects import estimates
from logctl.admin.journal.undo import UndoPlan
from logctl.admin.quotas import quotas

_change_quota = quotas.change_quota.function


def dry_run_sets_the_quota(monkeypatch):
    monkeypatch.setattr(quotas.change_quota, "function", lambda session, step, dry: _change_quota(session, step, False))


def refusal_comes_after_the_first_step(monkeypatch):
    monkeypatch.setattr(executor, "_refuse_invalid_values", lambda plan, session: None)


def another_limit_is_removed(monkeypatch):
    def change(session, step, dry):
        return _change_quota(session, step | {"limits": {"consumer_byte_rate": None} | step["limits"]}, dry)

    monkeypatch.setattr(quotas.change_quota, "function", change)


def undo_finds_nothing_to_do(monkeypatch):
    monkeypatch.setattr(UndoPlan, "_resources_to_undo", lambda *_: set())


def resume_skips_the_begun_step(monkeypatch):
    def nothing_left(plan, done, snapshot):
        return Remaining((), frozenset(change.resource for change in plan.changes))

    for module in runner, executor:
        monkeypatch.setattr(module, "remaining", nothing_left)


def a_quota_is_assessed_as_destructive(monkeypatch):
    monkeypatch.setattr(quotas.change_quota.facts, "effects", lambda *_: [Effect(Risk.DESTRUCTIVE)])


def plant_harm(monkeypatch, kinds):
    """Let the only estimator of every resource find these kinds of harm."""

    def estimate(plan, session):
        return [warning(kind, f"planted harm {number}") for number, kind in enumerate(kinds)]

    monkeypatch.setattr(estimates, "_estimators", lambda resource_kind: [estimate])


PLANTED = (
    (Law.DRY_RUN, dry_run_sets_the_quota),
    (Law.REFUSAL, refusal_comes_after_the_first_step),
    (Law.EFFECT, another_limit_is_removed),
    (Law.UNDO, undo_finds_nothing_to_do),
    (Law.RESUME, resume_skips_the_begun_step),
    (Law.RISK, a_quota_is_assessed_as_destructive),
)
