"""Restores that the journal's entries show as unfinished. Their topics take writes, but may lack records."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from logctl.admin.contexts.session import Session
from logctl.admin.health.causes.model import Cause, Remedy, cause, change_remedy, read_remedy
from logctl.admin.restoring.unfinished import RestoreEntry, unfinished_restores

if TYPE_CHECKING:
    from logctl.admin.journal.history import JournalledPlan


def restore_causes(session: Session) -> list[Cause]:
    """Return a cause for each unfinished restore at which no plan is at work. Raises LogctlError."""
    if not (before := unfinished_restores(session.cluster, session.deadline)):
        return []
    from logctl.admin.journal.cluster_plans import cluster_plans
    from logctl.admin.restoring.target import restored_resource

    plans, causes = cluster_plans(session.cluster), []
    for name, entry in unfinished_restores(session.cluster, session.deadline).items():  # a plan may have ended
        own = [plan for plan in plans if restored_resource(name) in _resources(plan)]
        if name in before and not any(plan.running for plan in own):
            causes.append(_cause(entry, own[-1] if own and not own[-1].is_foreign else None))
    return causes


def _resources(plan: JournalledPlan) -> set[tuple[str, str]]:
    return {(resource["kind"], resource["name"]) for step in plan.document["steps"] for resource in step["about"]}


def _cause(entry: RestoreEntry, plan: JournalledPlan | None) -> Cause:
    interim = f"; the topic has interim values of {', '.join(entry.final_changes)}" if entry.final_changes else ""
    return cause(
        "change-abandoned",
        "warning",
        f"topic {entry.name}",
        f"The restore of topic {entry.name} is unfinished",
        f"records may be missing{interim}",
        hint="to finish the restore, repeat its command; if producers have written meanwhile, stop them and add "
        "--replace; if another machine has finished the restore, only end it here with --give-up",
        remedies=_remedies(entry, plan),
        variant="restore entry",
    )


def _remedies(entry: RestoreEntry, plan: JournalledPlan | None) -> Iterator[Remedy]:
    from logctl.admin.restoring.other_producers import OtherProducer
    from logctl.common.system import shell_words

    words = ["backup", "restore", "--topic", entry.name, "--give-up"]
    for number, step in enumerate(plan.document["steps"] if plan else ()):
        if plan and "interim_configs" in (arguments := step["arguments"]) and arguments["topic"]["name"] == entry.name:
            finish = ["audit", "resume", plan.plan_id]
            if OtherProducer.journal_code in plan.step(number).codes and "replace_command" in arguments:
                finish = shell_words.split(shell_words.from_stored(arguments["replace_command"]))[1:]
            yield read_remedy("finish the restore", finish)
            words += ["--store", arguments["store"]["url"]]
            words += [f"--store-config={name}={value}" for name, value in arguments["store"]["settings"].items()]
    values = {name: value for name, value in entry.final_changes.items() if value is not None}
    label, unset = "to give up, first set the final settings", sorted(entry.final_changes.keys() - values.keys())
    if values:
        yield change_remedy(label, "config set", topic=[entry.name], settings=values, delete_config=unset)
    elif unset:
        yield change_remedy(label, "config unset", topic=[entry.name], settings=unset)
    yield read_remedy("give up, and use the topic as it is", words)
