"""The part of a state plan for one kind of resource, and the undeclared resources that the part reports."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from logctl.admin.acls.rules import Rule
from logctl.admin.changes.operation import Plan
from logctl.admin.state.files import Declared, noun_of
from logctl.admin.state.strimzi_users import user_key


class KindPlan(NamedTuple):
    """What one kind asks for. `unverified`: warnings about declarations that are neither known to hold nor applied.
    `uncompared`: the existing users who keep their passwords."""

    given: list[Plan]
    taken: list[Plan]
    undeclared: list[str]
    refused: list[str]
    warnings: list[str]
    unverified: list[str]
    in_scope: list[tuple[str, Rule | str, str]]
    """The undeclared resources that --delete removes, each with its section and its owner."""
    of_others: list[str]
    """The undeclared resources in a scope that another owner has applied."""
    uncompared: Sequence[str] = ()


def empty_kind_plan() -> KindPlan:
    return KindPlan([], [], [], [], [], [], [], [])


def is_undeclared(declared: Declared, part: KindPlan, kind: str, thing: Rule | str, called: str) -> bool:
    """Whether this undeclared thing is in an owner's scope. It is then reported; the scopes of two owners are
    refused."""
    if user := declared.kafka_users.get(user_key(kind, thing)):
        if user.is_skipped or kind == "users":
            return False
        if not declared.claimants(kind, thing):
            part.unverified.append(
                f"{user.where}: KafkaUser {user.name} does not declare {called}; removing that needs --delete and a "
                f"state file with `owner: strimzi` and `scope.{kind}`"
            )
    claimants = [] if (noun_of(kind).lower(), str(thing)) in declared.kept else declared.claimants(kind, thing)
    if claimants and (owners := declared.other_owners.get(f"{noun_of(kind).lower()}/{thing}")):
        part.of_others.append(f"{called}, which the last apply of owner {owners} declared")
        if declared.spares_others:
            return False
    if len(claimants) > 1:
        part.refused.append(
            f"{called} matches `scope.{kind}` in the state files of two owners: {' and '.join(claimants)}; "
            "narrow one of the scopes"
        )
    elif claimants and (where := declared.spared.get((kind, str(thing)))):
        part.refused.append(
            f"--delete would delete {called}, which {where} declares: subfolders are not read, "
            "so name that folder too, or name the files to apply instead of their folder"
        )
    elif claimants:
        part.in_scope.append((kind, thing, claimants[0]))
        part.undeclared.append(f"{called}, which is in the scope of owner {claimants[0]} (`scope.{kind}`),")
    return len(claimants) == 1


def undeclared_names(
    report: KindPlan, declared: Declared, kind: str, noun: str, existing: Sequence[str]
) -> tuple[str, ...]:
    """Return the names of a service's section that `delete` would remove; an owner without the section removes none."""
    wanted = {str(item.wanted) for item in declared.of(kind)}
    report.warnings.extend(declared.scope_warnings(kind, existing))
    names = []
    for name in (name for name in existing if name not in wanted):
        owners = declared.claimants(kind, name)
        if len(owners) == 1 and (owners[0], kind) not in declared.sections:
            kept = (
                f"even with --delete, no {noun} in the scope of owner {owners[0]} (`scope.{kind}`) is deleted: "
                f"that owner's state files have no section `{kind}` to declare which {noun}s should exist"
            )
            report.warnings.extend({kept} - set(report.warnings))
        elif is_undeclared(declared, report, kind, name, f"{noun} {name}"):
            names.append(name)
    return tuple(names)
