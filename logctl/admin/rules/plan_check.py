"""Checks a plan against the rules of contexts and of its cluster. Without rules, little more is imported."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from logctl.admin.changes.guard import RulesCheck, broken_rules_text
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.journal.team_topics import JOURNAL_TOPIC, RULES_TOPIC, team_topics
from logctl.admin.plugins import RuledAction
from logctl.admin.rules.applicable import drop_rules_copy, has_rules_copy, has_rules_topic, rules_files
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed, UsageError

if TYPE_CHECKING:
    from logctl.admin.rules.rules_file import SiteRules

GROUP_READ: Final = RuledAction("group.read", "group", "group")
"""Consuming as a member of a group. As for producing, only the guard sees such a step."""
_WRITES: Final = "record."
_CLIENT_ACTIONS: Final = (_WRITES, GROUP_READ.action)
Judge = Callable[["SiteRules"], Iterable[str]]
"""Returns a sentence for each of these rules that the plan breaks."""


def rules_check(session: Session, plan: Plan, judge: Judge) -> RulesCheck:
    """Check the plan against the rules as they are now, and warn of overridden rules."""
    try:
        local = local_rules(session, plan.cluster_id)
    except UsageError as error:
        return RulesCheck(fault=error)
    broken = [sentence for rules in local for sentence in judge(rules)]
    if plan.services and not session.cluster.cluster_id:
        _ask_named_cluster(session)
    if plan.cluster_id or session.cluster.cluster_id:
        broken += _of_cluster(session, plan, judge) if _reaches_broker(session, plan) else _of_copy(plan, judge)
    checked = RulesCheck(tuple(dict.fromkeys(broken)), override=session.target.override_rules, hint=_client_hint(plan))
    if checked.broken and checked.override:
        session.cluster.warn_operator(f"overriding the rules: {broken_rules_text(checked.broken)}")
    return checked


def local_rules(session: Session, cluster_id: str | None) -> list[SiteRules]:
    """Return the rules of the files that apply to the cluster. Raises UsageError for a file that cannot be used."""
    found = []
    for source, path in rules_files(session, cluster_id).items():
        from logctl.admin.rules.rules_file import read_rules

        try:
            found.append(read_rules(path))
        except UsageError as error:
            raise UsageError(f"the rules of {source} cannot be used: {error.message}", error.hint) from None
    return found


def _client_hint(plan: Plan) -> str:
    """Return what a refused producer or consumer can do, or '' for any other plan."""
    if all(step.action == GROUP_READ.action for step in plan.steps):
        return "read with another group, or without a group"
    if all(step.action.startswith(_WRITES) for step in plan.steps):
        return f"the topic does not exist: check its name, or create it with {Command('topic create')}"
    return ""


def _ask_named_cluster(session: Session) -> None:
    """Ask for the team's topics if the operator has named brokers. A service's change goes on without an answer."""
    context = session.connection_settings.context
    if session.target.bootstrap or (context and context.bootstrap_servers):
        with suppress(LogctlError):
            team_topics(session.cluster)


def _reaches_broker(session: Session, plan: Plan) -> bool:
    """Return whether the change needs a broker anyway, or changes a service after a broker has answered."""
    return not plan.wants.needs_no_broker or bool(plan.services and session.cluster.cluster_id)


def _of_cluster(session: Session, plan: Plan, judge: Judge) -> list[str]:
    """Return the broken rules of the cluster. Unknown rules count as broken, except for their replacement and for
    producing and consuming, which have no override."""
    if not has_rules_topic(session):
        drop_rules_copy(session.cluster.cluster_id)
        return []
    if _ends_rules_and_journal(plan):
        return ["the cluster's rules would end together with its journal"]
    from logctl.admin.rules.published import published_rules

    try:
        rules = published_rules(session.cluster)
    except OperationFailed as unknown:
        if all(step.action.startswith(_CLIENT_ACTIONS) for step in plan.steps):
            session.cluster.warn_operator(unknown.message)
            return []
        return [] if any(step.action == "rules.set" for step in plan.steps) else [unknown.message]
    return list(judge(rules)) if rules else []


def _ends_rules_and_journal(plan: Plan) -> bool:
    deleted = {change.resource.name for change in plan.changes if change.after is None}
    return deleted >= {RULES_TOPIC, JOURNAL_TOPIC}


def _of_copy(plan: Plan, judge: Judge) -> list[str]:
    if not has_rules_copy(plan.cluster_id):
        return []
    from logctl.admin.rules.published import last_read_rules

    return list(judge(rules)) if (rules := last_read_rules(plan.cluster_id)) else []
