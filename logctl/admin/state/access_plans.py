"""Plans the difference between declared and observed ACLs, quotas and users."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

from logctl.admin.acls import acls
from logctl.admin.acls.rules import Rule
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.journal.applied import Applied
from logctl.admin.listings.wording import join_names
from logctl.admin.quotas import quotas
from logctl.admin.restoring.denials import temporary_rules
from logctl.admin.state.files import Declared, DeclaredQuota, DeclaredUser, Item
from logctl.admin.state.kind_plan import KindPlan, empty_kind_plan, is_undeclared
from logctl.admin.state.owners import entry_name
from logctl.admin.team.rights import is_team_acl
from logctl.admin.users import users
from logctl.client.admin.users import User

if TYPE_CHECKING:
    from logctl.admin.state.plan import ApplyState

# -- ACLs --------------------------------------------------------------------------------------------------------------


def declared_rules(declared: Declared) -> list[Rule]:
    return [item.wanted for item in declared.items if isinstance(item.wanted, Rule)]


def plan_acls(state: ApplyState, snapshot: Snapshot) -> KindPlan:
    part, declared, present = empty_kind_plan(), state.declared, acls.rules_seen(snapshot)
    wanted = dict.fromkeys(declared_rules(declared))
    if wanted:
        # Files declare allow and deny ACLs together, so an existing ACL that is overruled is no missed aim.
        part.given.append(acls.Grant(tuple(wanted)).plan(snapshot)._replace(aims={}))
    part.warnings.extend(declared.scope_warnings("acls", present))
    kept = {*wanted, *temporary_rules(present)}
    in_scope = [rule for rule in present if rule not in kept and declared.claimants("acls", rule)]
    removable = _without_team_acls(state, in_scope, part)
    kept |= {*in_scope} - {*removable}
    others = (rule for rule in present if rule not in kept)
    if extra := [rule for rule in others if is_undeclared(declared, part, "acls", rule, f"ACL {rule}")]:
        part.taken.append(acls.revoking(extra))
    return part


def _applied(state: ApplyState, rule: Rule) -> Applied | None:
    return state.last_applied.entries.get(entry_name(rule)) if state.last_applied else None


def _without_team_acls(state: ApplyState, rules: list[Rule], part: KindPlan) -> list[Rule]:
    """Leave out the ACLs of the shared journal and rules, unless a scope has the resource's exact name: the team's
    rules do not bind a user who cannot read them. Warn of such ACLs that were removed from the files."""
    owners = {owner.name for owner in state.declared.owners}
    of_team = [*filter(is_team_acl, rules)]
    names = {rule.resource_name for rule in of_team}
    patterns = (pattern for owner in state.declared.owners for pattern in owner.patterns("acls"))
    exact = [pattern for pattern in patterns if pattern.resource_name in names]
    spared = {rule for rule in of_team if not any(pattern.covers(rule) for pattern in exact)}
    removed = {rule.principal for rule in spared if (entry := _applied(state, rule)) and entry.owner in owners}
    if removed and state.delete:
        part.unverified.append(
            f"--delete keeps the ACLs of {join_names(sorted(removed))} for the shared journal, which the files "
            "no longer declare; revoke them with `logctl acl preset team --remove` or `logctl acl revoke`"
        )
    return [rule for rule in rules if rule not in spared]


# -- quotas ------------------------------------------------------------------------------------------------------------


def plan_quotas(declared: Declared, snapshot: Snapshot) -> KindPlan:
    part, seen = empty_kind_plan(), quotas.quotas_seen(snapshot)
    part.warnings.extend(declared.scope_warnings("quotas", map(str, seen)))
    wanted = {item.wanted.subject: item.wanted for item in declared.items if isinstance(item.wanted, DeclaredQuota)}
    for subject, quota in wanted.items():
        have = seen.get(subject, {})
        if quota.limits:
            part.given.append(quotas.ChangeQuota(subject, dict(quota.limits)).against(have))
        extra = [key for key in have if key not in quota.limits]
        part.undeclared.extend(f"{key} of quota {subject}" for key in extra)
        part.taken.extend(_unlimited(subject, extra, have, snapshot) if extra else ())
    for subject, have in seen.items():
        if subject not in wanted and is_undeclared(declared, part, "quotas", str(subject), f"quota {subject}"):
            part.taken.extend(_unlimited(subject, list(have), have, snapshot))
    return part


def _unlimited(
    subject: quotas.Subject, keys: list[str], have: Mapping[str, float], snapshot: Snapshot
) -> Iterator[Plan]:
    yield quotas.ChangeQuota(subject, dict.fromkeys(keys)).against(have)


# -- users -------------------------------------------------------------------------------------------------------------


def plan_users(declared: Declared, snapshot: Snapshot, set_passwords: bool) -> KindPlan:
    part, seen = empty_kind_plan(), users.users_seen(snapshot)
    part.warnings.extend(declared.scope_warnings("users", seen))
    wanted = {item.wanted.name: item for item in declared.items if isinstance(item.wanted, DeclaredUser)}
    for name, item in wanted.items():
        _compare_user(part, item, seen.get(name), snapshot)
    part = part._replace(uncompared=_compare_credentials(part, declared, snapshot, set_passwords))
    for name in seen:
        if name not in wanted and is_undeclared(declared, part, "users", name, f"user {name}"):
            part.taken.append(users.DeleteUser(name).plan(snapshot))
    return part


def _compare_user(part: KindPlan, item: Item, user: User | None, snapshot: Snapshot) -> None:
    wanted = item.wanted
    assert isinstance(wanted, DeclaredUser)
    have = user.mechanisms if user is not None else {}
    missing = [one for one in wanted.mechanisms if one not in have]
    if user is None and not missing:
        missing = users.default_mechanisms(snapshot)
    if missing and wanted.password is None:
        what = "does not exist" if user is None else f"has no {' and no '.join(missing)} credential"
        verb = "create" if user is None else "alter"
        part.refused.append(
            f"{item.where}: user {wanted.name} {what}, and no password is declared: add `password: env:NAME` "
            f"(or file:PATH), or run `logctl user {verb} {wanted.name}` first"
        )
    elif missing:
        part.given.extend(_logins(wanted, missing, user, snapshot))
    extra = [one for one in have if wanted.mechanisms and one not in wanted.mechanisms]
    if extra:
        after = {
            wanted.name: {
                "mechanisms": {**have, **dict.fromkeys(missing, wanted.iterations or users.DEFAULT_ITERATIONS)}
            }
        }
        then = snapshot._replace(states={**snapshot.states, users.EVERY: {"users": after}})
        part.undeclared.extend(f"{one} of user {wanted.name}" for one in extra)
        part.taken.append(users.DeleteUser(wanted.name, tuple(extra)).plan(then))


def _logins(wanted: DeclaredUser, missing: list[str], user: User | None, snapshot: Snapshot) -> Iterator[Plan]:
    """The first password creates the user; each further one is added to it."""
    now = {} if user is None else dict(user.mechanisms)
    for mechanism in missing:
        credential = users.Credential(wanted.password or "", mechanism, wanted.iterations or users.DEFAULT_ITERATIONS)
        if not now:
            yield users.CreateUser(wanted.name, credential).plan(snapshot)
        else:
            seen = {wanted.name: {"mechanisms": now}}
            states = {**snapshot.states, users.EVERY: {"users": seen}}
            yield users.AlterUser(wanted.name, credential).plan(snapshot._replace(states=states))
        now[mechanism] = credential.iterations


def _compare_credentials(part: KindPlan, declared: Declared, snapshot: Snapshot, set_passwords: bool) -> list[str]:
    """Plan the replacement of existing credentials, and return the users whose declared passwords are not set."""
    seen, uncompared = users.users_seen(snapshot), []
    for _, wanted, _, entry in declared.items:
        if not isinstance(wanted, DeclaredUser) or wanted.name not in seen:
            continue
        stored = seen[wanted.name].mechanisms
        managed = {name: count for name, count in stored.items() if name in (wanted.mechanisms or stored)}
        has_drifted = any(wanted.iterations not in (None, count) for count in managed.values())
        if wanted.password is None:
            if has_drifted or set_passwords:
                what = f"{wanted.iterations} iterations" if has_drifted else "a new password"
                part.unverified.append(
                    f"{entry.where}: user {wanted.name} cannot get {what} without `password: env:NAME`"
                )
        elif has_drifted or set_passwords:
            for mechanism, count in managed.items():
                credential = users.Credential(wanted.password, mechanism, wanted.iterations or count)
                plan = users.AlterUser(wanted.name, credential).plan(snapshot)
                part.given.append(plan._replace(warnings=()))
        elif managed:
            uncompared.append(wanted.name)
    return uncompared
