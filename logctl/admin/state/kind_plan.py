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
    of_others: dict[str, str]
    """The resources that --delete reaches although another file declares them: a clause by the record's name."""
    staying: dict[tuple[str, Rule | str, str], str]
    """The undeclared resources that stay, in the form of `removed`, each with the option that would remove it."""
    unmet: list[str]
    """Warnings about declarations that do not hold, and that no apply can bring about."""
    uncompared: Sequence[str] = ()


def compared_undeclared(part: KindPlan, declared: Declared) -> list[tuple[str, Rule | str, str]]:
    """Return the undeclared resources that can be drift: those that the plan removes, and in a drift check all."""
    return [*part.removed, *(part.staying if declared.checks_drift else ())]


def empty_kind_plan() -> KindPlan:
    return KindPlan([], [], [], [], [], [], [], [], set(), {}, {}, [])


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
    if claimants and (removals.deletes or not earlier_owner):
        removes = _is_deleted(declared, part, kind, thing, claimants)
    else:
        removes = bool(earlier_owner) and _is_pruned(declared, part, kind, thing)
    if removes:
        part.removed.append((kind, thing, earlier_owner or claimants[0]))
    return removes


def _is_pruned(declared: Declared, part: KindPlan, kind: str, thing: Rule | str) -> bool:
    """Decide about a resource that the files have left behind."""
    removals, called = declared.removals, f"{noun_of(kind)} {thing}"
    holder = removals.holder(applied_name(resource_of(kind, str(thing))))
    if not holder and (item := declared.in_subfolders.get((kind, str(thing)))):
        holder = f"{item.where} declares"
    if holder:
        part.unverified.append(f"{called}, which {holder}, has left these files and stays; apply that file")
    elif not removals.prunes:
        part.left_behind.append(called)
        part.staying[kind, thing, removals.left_behind[applied_name(resource_of(kind, str(thing)))]] = "--prune"
    return removals.prunes and not holder


def _is_deleted(declared: Declared, part: KindPlan, kind: str, thing: Rule | str, claimants: Sequence[str]) -> bool:
    """Decide about a resource in a scope. The scopes of two owners are refused."""
    removals, called = declared.removals, f"{noun_of(kind)} {thing}"
    name = applied_name(resource_of(kind, str(thing)))
    if holder := removals.holder(name):
        part.of_others[name] = f"{called}, which {holder}"
        if not removals.overrules_others:
            return False
    item = declared.in_subfolders.get((kind, str(thing)))
    if len(claimants) > 1:
        part.refused.append(
            f"{called} matches `scope.{kind}` in the state files of two owners: {' and '.join(claimants)}; "
            "narrow one of the scopes"
        )
    elif removals.deletes and item and item.is_of_other_tool:
        part.refused.append(
            f"--delete would delete {called}, which {item.where} declares: subfolders are not read, "
            "so name that folder too, or name the files to apply instead of their folder"
        )
    elif not removals.deletes:
        part.strays.append(f"{called}, which is in the scope of owner {claimants[0]} (`scope.{kind}`),")
        part.staying[kind, thing, claimants[0]] = "--delete"
    return removals.deletes and len(claimants) == 1


def removed_names(report: KindPlan, declared: Declared, kind: str, existing: Iterable[str]) -> tuple[str, ...]:
    """Return the names of a service's section that the plan removes. The scope of an owner without that section
    reaches none."""
    wanted, noun, existing = {str(item.wanted) for item in declared.of(kind)}, noun_of(kind), list(existing)
    report.warnings.extend(declared.scope_warnings(kind, existing))
    names = []
    for name in (name for name in existing if name not in wanted):
        owners = declared.claimants(kind, name)
        lacks_section = len(owners) == 1 and (owners[0], kind) not in declared.sections
        if is_removed(declared, report, kind, name, in_scope=not lacks_section):
            names.append(name)
        elif lacks_section:
            kept = (
                f"even with --delete, no {noun} in the scope of owner {owners[0]} (`scope.{kind}`) is deleted: "
                f"that owner's state files have no section `{kind}` to declare which {noun}s should exist"
            )
            report.warnings.extend({kept} - set(report.warnings))
    return tuple(names)
