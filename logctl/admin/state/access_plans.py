"""Plans the difference between declared and observed ACLs, quotas and users."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from logctl.admin.acls import acls
from logctl.admin.acls.rules import Rule
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.quotas import quotas
from logctl.admin.restoring.denials import temporary_rules
from logctl.admin.state.entries import DeclaredQuota, DeclaredUser
from logctl.admin.state.files import Declared, Item
from logctl.admin.state.kind_plan import KindPlan, empty_kind_plan, is_removed, removed_fields
from logctl.admin.team.rights import is_team_acl
from logctl.admin.users import users
from logctl.client.admin.users import User
from logctl.common.advice import Command

# -- ACLs --------------------------------------------------------------------------------------------------------------


def declared_rules(declared: Declared) -> list[Rule]:
    return [item.wanted for item in declared.items if isinstance(item.wanted, Rule)]


def plan_acls(declared: Declared, snapshot: Snapshot) -> KindPlan:
    part, present = empty_kind_plan(), acls.rules_seen(snapshot)
    wanted = dict.fromkeys(declared_rules(declared))
    if wanted:
        # Files declare allow and deny ACLs together, so an existing ACL that is overruled is no missed aim.
        part.given.append(acls.Grant(tuple(wanted)).plan(snapshot)._replace(aims={}))
    part.warnings.extend(declared.scope_warnings("acls", present))
    kept = {*wanted, *temporary_rules(present)}
    undeclared = [rule for rule in present if rule not in kept]
    spared = _team_acls(declared, undeclared)
    if extra := [rule for rule in undeclared if is_removed(declared, part, "acls", rule, in_scope=rule not in spared)]:
        part.taken.append(acls.revoking(extra))
    return part


def _team_acls(declared: Declared, rules: list[Rule]) -> set[Rule]:
    """Return the ACLs of the shared journal and rules whose resource no scope names exactly. No pattern reaches them,
    because the team's rules do not bind a user who cannot read them."""
    of_team = [*filter(is_team_acl, rules)]
    names = {rule.resource_name for rule in of_team}
    patterns = (pattern for owner in declared.owners for pattern in owner.patterns("acls"))
    exact = [pattern for pattern in patterns if pattern.resource_name in names]
    return {rule for rule in of_team if not any(pattern.covers(rule) for pattern in exact)}


# -- quotas ------------------------------------------------------------------------------------------------------------


def plan_quotas(declared: Declared, snapshot: Snapshot) -> KindPlan:
    part, seen = empty_kind_plan(), quotas.quotas_seen(snapshot)
    part.warnings.extend(declared.scope_warnings("quotas", map(str, seen)))
    wanted = {item.wanted.subject: item.wanted for item in declared.items if isinstance(item.wanted, DeclaredQuota)}
    for subject, quota in wanted.items():
        have = seen.get(subject, {})
        if quota.limits:
            part.given.append(quotas.ChangeQuota(subject, dict(quota.limits)).against(have))
        extra = {key: f"{key} of quota {subject}" for key in have if key not in quota.limits}
        if removed := removed_fields(declared, part, f"quota/{subject}", extra):
            part.taken.append(quotas.ChangeQuota(subject, dict.fromkeys(removed)).against(have))
    for subject, have in seen.items():
        if subject not in wanted and is_removed(declared, part, "quotas", str(subject)):
            part.taken.append(quotas.ChangeQuota(subject, dict.fromkeys(have)).against(have))
    return part


# -- users -------------------------------------------------------------------------------------------------------------


def plan_users(declared: Declared, snapshot: Snapshot, set_passwords: bool) -> KindPlan:
    part, seen = empty_kind_plan(), users.users_seen(snapshot)
    part.warnings.extend(declared.scope_warnings("users", seen))
    wanted = {item.wanted.name: item for item in declared.items if isinstance(item.wanted, DeclaredUser)}
    for name, item in wanted.items():
        _compare_user(declared, part, item, seen.get(name), snapshot)
    part = part._replace(uncompared=_compare_credentials(part, declared, snapshot, set_passwords))
    for name in seen:
        if name not in wanted and is_removed(declared, part, "users", name):
            part.taken.append(users.DeleteUser(name).plan(snapshot))
    return part


def _remedy_without_password(wanted: DeclaredUser, missing: Sequence[str], *, exists: bool) -> str:
    """Return how a user gets the missing credentials without a declared password. A command sets one named mechanism,
    and its default may differ from the declared mechanisms."""
    options = [["--mechanism", mechanism] for mechanism in missing] if wanted.mechanisms else [[]]
    commands = [
        str(Command(t"user {'alter' if exists or number else 'create'} {wanted.name} {option}"))
        for number, option in enumerate(options)
    ]
    removal = f", or remove {' and '.join(missing)} from `mechanisms`" if exists else ""
    return f"run {' and '.join(commands)} first{removal}"


def _compare_user(declared: Declared, part: KindPlan, item: Item, user: User | None, snapshot: Snapshot) -> None:
    wanted = item.wanted
    assert isinstance(wanted, DeclaredUser)
    have = user.mechanisms if user is not None else {}
    missing = [one for one in wanted.mechanisms if one not in have]
    if user is None and not missing:
        missing = users.default_mechanisms(snapshot)
    if missing and wanted.password is None:
        what = "does not exist" if user is None else f"has no {' and no '.join(missing)} credential"
        part.refused.append(
            f"{item.where}: user {wanted.name} {what}, and no password is declared: add `password: env:NAME` "
            f"(or file:PATH), or {_remedy_without_password(wanted, missing, exists=user is not None)}"
        )
    elif missing:
        part.given.extend(_logins(wanted, missing, user, snapshot))
    called = {name: f"{name} of user {wanted.name}" for name in have if name not in (wanted.mechanisms or have)}
    if extra := removed_fields(declared, part, f"user/{wanted.name}", called):
        after = {
            wanted.name: {
                "mechanisms": {**have, **dict.fromkeys(missing, wanted.iterations or users.DEFAULT_ITERATIONS)}
            }
        }
        then = snapshot._replace(states={**snapshot.states, users.EVERY: {"users": after}})
        part.taken.append(users.DeleteUser(wanted.name, tuple(extra)).plan(then))


def _logins(wanted: DeclaredUser, missing: list[str], user: User | None, snapshot: Snapshot) -> Iterator[Plan]:
    """Yield a plan for each missing mechanism. The first password creates the user; each further one is added to it."""
    now = {} if user is None else dict(user.mechanisms)
    for mechanism in missing:
        credential = users.Credential(wanted.password or "", mechanism, wanted.iterations or users.DEFAULT_ITERATIONS)
        if not now:
            yield users.CreateUser(wanted.name, credential).plan(snapshot)
        else:
            seen = {wanted.name: {"mechanisms": now}}
            states = {**snapshot.states, users.EVERY: {"users": seen}}
            alteration = users.AlterUser(wanted.name, credential, is_new_user=user is None)
            yield alteration.plan(snapshot._replace(states=states))
        now[mechanism] = credential.iterations


def _managed_credentials(wanted: DeclaredUser, user: User | None) -> dict[str, int]:
    """Return the iterations of the existing credentials that the declaration covers, by mechanism."""
    stored = user.mechanisms if user else {}
    return {name: count for name, count in stored.items() if name in (wanted.mechanisms or stored)}


def other_iterations(wanted: DeclaredUser, user: User | None) -> int | None:
    """Return the iterations of an existing credential that differ from the declared iterations; else None."""
    counts = _managed_credentials(wanted, user).values()
    return next((count for count in counts if wanted.iterations not in (None, count)), None)


def needs_new_password(wanted: DeclaredUser, user: User | None, set_passwords: bool) -> bool:
    """Whether existing credentials are to be replaced: on request, or for other iterations."""
    is_requested = set_passwords and bool(_managed_credentials(wanted, user))
    return is_requested or other_iterations(wanted, user) is not None


def _compare_credentials(part: KindPlan, declared: Declared, snapshot: Snapshot, set_passwords: bool) -> list[str]:
    """Plan the replacement of existing credentials, and return the users whose declared passwords are not set."""
    seen, uncompared = users.users_seen(snapshot), []
    for item in declared.of("users"):
        wanted = item.wanted
        assert isinstance(wanted, DeclaredUser)
        user = seen.get(wanted.name)
        managed = _managed_credentials(wanted, user)
        if wanted.name in declared.kept_passwords:
            continue
        if not needs_new_password(wanted, user, set_passwords):
            uncompared += [wanted.name] if managed and wanted.password is not None else []
        elif wanted.password is None:
            what = f"{wanted.iterations} iterations" if needs_new_password(wanted, user, False) else "a new password"
            part.unverified.append(f"{item.where}: user {wanted.name} cannot get {what} without `password: env:NAME`")
        else:
            for mechanism, count in managed.items():
                credential = users.Credential(wanted.password, mechanism, wanted.iterations or count)
                part.given.append(users.AlterUser(wanted.name, credential).plan(snapshot)._replace(consequences=()))
    return uncompared
