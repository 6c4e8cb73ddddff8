"""The names that complete a field, by their kind."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

DEFAULT_ENTITY: Final = "<default>"
MECHANISMS: Final = ("SCRAM-SHA-256", "SCRAM-SHA-512")


def _topics(session: Session) -> Iterable[str]:
    names = [topic.name for topic in session.cluster.refresh(session.deadline, None).topics if topic.name]
    return sorted(names, key=lambda name: (name.startswith("__"), name))


def _groups(session: Session) -> Iterable[str]:
    from logctl.admin.groups.groups import group_names

    return sorted(group_names(session.cluster, session.deadline))


def _subjects(session: Session) -> Iterable[str]:
    from logctl.services.registry.admin.connection import registry_of

    return registry_of(session).subjects()


def _brokers(session: Session) -> Iterable[str]:
    session.cluster.refresh(session.deadline, ())
    return map(str, sorted(session.cluster.brokers))


def _replica_holders(session: Session) -> Iterable[str]:
    """With brokers that are down."""
    topics = session.cluster.refresh(session.deadline, None).topics
    holders = {broker for topic in topics for partition in topic.partitions for broker in partition.replica_nodes}
    return map(str, sorted(holders.union(session.cluster.brokers)))


def _settings(*kinds: str) -> Callable[[Session], Iterable[str]]:
    def names(session: Session) -> Iterable[str]:
        from logctl.admin.configs.setting_names import observe_setting_names

        session.cluster.refresh(session.deadline, None)
        states = observe_setting_names(session, kinds).states.values()
        return [name for state in states if state for name in sorted(config.name for config in state["settings"])]

    return names


def _scram_users(session: Session) -> Iterable[str]:
    from logctl.client.admin.users import list_users

    return [user.name for user in list_users(session.cluster, session.deadline).users]


def _acl_principals(session: Session) -> Iterable[str]:
    from logctl.admin.acls.acls import list_rules
    from logctl.admin.acls.rules import Filter

    return [rule.principal for rule in list_rules(session.cluster, Filter(), session.deadline)]


def _quota_names(session: Session, kind: str) -> list[str]:
    from logctl.admin.quotas.quotas import list_quotas

    quotas = list_quotas(session.cluster, session.deadline)
    return sorted({name for quota in quotas for part, name in quota.subject.parts if part == kind and name})


def _principals(session: Session) -> Iterable[str]:
    """Of ACLs, passwords and quotas, as far as the cluster has them and the user may list them."""
    found: set[str] = set()
    with suppress(LogctlError):
        found.update(_acl_principals(session))
    with suppress(LogctlError):
        found.update(f"User:{name}" for name in _scram_users(session))
    with suppress(LogctlError):
        found.update(f"User:{name}" for name in _quota_names(session, "user"))
    return sorted(found)


def _users(session: Session) -> Iterable[str]:
    return [name[5:] for name in _principals(session) if name.startswith("User:") and name != "User:*"]


def _operations(session: Session) -> Iterable[str]:
    from logctl.admin.acls.rules import OPERATIONS

    return [*(name for names in OPERATIONS.values() for name in names), "all"]


def _limits(session: Session) -> Iterable[str]:
    from logctl.admin.quotas.quotas import LIMITS

    return LIMITS


def _gates(session: Session) -> Iterable[str]:
    from logctl.admin.moves.limits import GATES

    return GATES


LISTERS: Final[Mapping[str, Callable[[Session], Iterable[str]]]] = {
    "topic": _topics,
    "group": _groups,
    "subject": _subjects,
    "broker": _brokers,
    "node": _replica_holders,
    "setting": _settings("topic", "broker"),
    "topic setting": _settings("topic"),
    "principal": _principals,
    "user": _users,
    "quota user": lambda session: [*_users(session), DEFAULT_ENTITY],
    "quota client": lambda session: [*_quota_names(session, "client-id"), DEFAULT_ENTITY],
    "quota ip": lambda session: [*_quota_names(session, "ip"), DEFAULT_ENTITY],
    "operation": _operations,
    "limit": _limits,
    "gate": _gates,
    "mechanism": lambda session: MECHANISMS,
    "throttle": lambda session: ("auto", "none"),
}


def list_names(kind: str, session: Session) -> list[str]:
    """Raises LogctlError."""
    return list(dict.fromkeys(LISTERS[kind](session)))


def completions_of(word: str, names: Sequence[str]) -> list[str]:
    """The names that start with the word, also behind a principal's type. A word that is a name comes first."""
    found = [name for name in names if name.startswith((word, f"User:{word}"))]
    return sorted(found, key=lambda name: name not in (word, f"User:{word}"))
