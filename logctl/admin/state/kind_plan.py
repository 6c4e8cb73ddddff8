"""The part of a state plan for one kind of resource, and the rules for the resources that no file declares."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from logctl.admin.acls.rules import Rule
from logctl.admin.changes.operation import Plan
from logctl.admin.journal.applied import applied_name
from logctl.admin.state.files import Declared, noun_of, resource_of
from logctl.admin.state.strimzi_users import user_key


class KindPlan(NamedTuple):
    """What one kind asks for. `unverified`: warnings about declarations that are neither known to hold nor applied.
    `uncompared`: the existing users who keep their passwords."""

    given: list[Plan]
    taken: list[Plan]
    strays: list[str]
    """What stays although no file declares it, and only --delete would remove."""
    left_behind: list[str]
    """What stays although the files have dropped it."""
    refused: list[str]
    warnings: list[str]
    unverified: list[str]
    removed: list[tuple[str, Rule | str, str]]
    """The undeclared resources that the plan removes, each with its section and its owner."""
    still_recorded: set[str]
    """The names of the records of the undeclared resources that exist, and are not let go."""
    staying: dict[tuple[str, Rule | str, str], str]
    """The undeclared resources that stay, in the form of `removed`, each with the option that would remove it."""
    unmet: list[str]
    """Warnings about declarations that do not hold, and that no apply can bring about."""
    uncompared: Sequence[str] = ()


def compared_undeclared(part: KindPlan, declared: Declared) -> list[tuple[str, Rule | str, str]]:
    """Return the undeclared resources that can be drift: those that the plan removes, and in a drift check all."""
    return [*part.removed, *(part.staying if declared.checks_drift else ())]


def empty_kind_plan() -> KindPlan:
    return KindPlan([], [], [], [], [], [], [], [], set(), {}, [])


def removed_fields(
    declared: Declared, part: KindPlan, name: str, called: dict[str, str], *, is_complete: bool = True
) -> list[str]:
    """Return which undeclared fields of a declared resource the plan removes, and report the others. `called` has the
    words for each such field."""
    removed = []
    for field, words in called.items():
        if declared.removals.removes_field(name, field, is_complete=is_complete):
            removed.append(field)
        elif declared.removals.was_declared(name, field):
            part.left_behind.append(words)
        elif is_complete:
            part.strays.append(words)
    return removed


def is_removed(declared: Declared, part: KindPlan, kind: str, thing: Rule | str, *, in_scope: bool = True) -> bool:
    """Return whether the plan removes an existing resource that no file declares, and report a resource that stays.
    Without `in_scope`, no scope reaches the resource."""
    removals, resource = declared.removals, resource_of(kind, str(thing))
    name, called = applied_name(resource), f"{noun_of(kind)} {thing}"
    if declared.is_unmanaged(kind, thing):
        return False
    part.still_recorded.add(name)
    user = declared.kafka_users.get(user_key(kind, thing))
    if resource in declared.kept or (user and (user.is_skipped or kind == "users")):
        return False
    claimants = declared.claimants(kind, thing) if in_scope else []
    earlier_owner = removals.left_behind.get(name)
    if user and not (claimants or earlier_owner):
        part.unverified.append(
            f"{user.where}: KafkaUser {user.name} does not declare {called}; removing that needs --delete and a "
            f"state file with `owner: strimzi` and `scope.{kind}`"
        )
    if not (claimants or earlier_owner):
        return False
    owner, speakers = earlier_owner or claimants[0], [one for one in claimants if (one, kind) in declared.sections]
    if holder := removals.holder(name):
        if removals.deletes:
            part.unverified.append(f"--delete keeps {called}, which other files of owner {holder} declare")
    elif item := declared.in_subfolders.get((kind, str(thing))):
        part.unverified.append(f"{called} stays, because {item.where} declares it; apply that file")
    elif len(claimants) > 1 and not (earlier_owner and removals.prunes):
        part.refused.append(
            f"{called} matches `scope.{kind}` in the state files of two owners: {' and '.join(claimants)}; "
            "narrow one of the scopes"
        )
    elif (earlier_owner and removals.prunes) or (speakers and removals.deletes):
        part.removed.append((kind, thing, owner))
        return True
    elif earlier_owner or speakers:
        scoped = f"{called}, which is in the scope of owner {owner} (`scope.{kind}`),"
        (part.left_behind if earlier_owner else part.strays).append(called if earlier_owner else scoped)
        part.staying[kind, thing, owner] = "--prune" if earlier_owner else "--delete"
    else:
        kept = (
            f"even with --delete, no {noun_of(kind)} in the scope of owner {owner} (`scope.{kind}`) is deleted: "
            f"that owner's state files have no section `{kind}`; `{kind}: []` declares that there are none"
        )
        part.warnings.extend({kept} - set(part.warnings))
    return False


def removed_names(report: KindPlan, declared: Declared, kind: str, existing: Iterable[str]) -> tuple[str, ...]:
    """Return the names of a service's section that the plan removes."""
    wanted, existing = {str(item.wanted) for item in declared.of(kind)}, list(existing)
    report.warnings.extend(declared.scope_warnings(kind, existing))
    return tuple(name for name in existing if name not in wanted and is_removed(declared, report, kind, name))
