"""Names all rights that a user lacks to plan state files, after the cluster has refused the first request.

A plan reads the declared resources, and has the cluster validate its changes of topics and quotas. A validation needs
the rights of the change itself.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.acls.rules import lacks_operation
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.admin.state.files import Declared
from logctl.client.admin.cluster import cluster_operations, topic_operations
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, LogctlError


class _Need(NamedTuple):
    """`on_cluster`: by section of the files."""

    purpose: str
    on_cluster: Mapping[str, str]
    on_topics: Sequence[str]


_NEEDS: Final = (
    _Need(
        "to read the declared resources",
        {"acls": "describe", "users": "describe", "quotas": "describe-configs"},
        ("describe", "describe-configs"),
    ),
    _Need("to plan a change of a resource", {"quotas": "alter-configs"}, ("alter", "alter-configs", "create")),
)
_WIDE_RIGHT: Final = (
    "; alter-configs on the cluster also allows changing every broker's settings and every user's quotas, so consider "
    "moving `quotas` to a file that an administrator applies"
)


def name_missing_rights(error: AccessDenied, session: Session, declared: Declared) -> None:
    """Add the missing rights and their `acl grant` commands to the error, if the cluster reports the user's rights."""
    cluster, names = session.cluster, [topic.name for topic in declared.topics]
    session.deadline.renew()
    try:
        on_cluster = cluster_operations(cluster, session.deadline)
        on_topics = topic_operations(cluster, names, session.deadline) if names else {}
    except LogctlError:
        return
    grant, hints = ["--principal", cluster.client.principal or "User:NAME"], []
    for need in _NEEDS:
        rights, commands, caution = [], [], ""
        for operations, resources, options in _missing_rights(need, declared, on_cluster, on_topics):
            rights.append(f"{join_names(operations)} on {resources}")
            commands.append(str(Command(t"acl grant {[*grant, *_repeated('--operation', operations), *options]}")))
            if "--cluster" in options and "alter-configs" in operations:
                caution = _WIDE_RIGHT
        if rights:
            error.message += f"; {need.purpose}, this user lacks {', and '.join(rights)}"
            hints.append(f"{need.purpose}, ask an administrator for {' and '.join(commands)}{caution}")
    error.hint = "; ".join(hints) or error.hint


def _missing_rights(
    need: _Need, declared: Declared, on_cluster: int, on_topics: Mapping[str, int]
) -> Iterator[tuple[Sequence[str], str, list[str]]]:
    """Yield the missing operations, with the words and the options for their resources."""
    needed = sorted({operation for kind, operation in need.on_cluster.items() if declared.concerns(kind)})
    if operations := [operation for operation in needed if lacks_operation(on_cluster, operation)]:
        yield operations, "the cluster", ["--cluster"]
    topics: dict[tuple[str, ...], list[str]] = {}
    for name, granted in sorted(on_topics.items()):
        exists = granted > 0
        needed = [operation for operation in need.on_topics if not (exists and operation == "create")]
        if lacking := tuple(operation for operation in needed if lacks_operation(granted, operation)):
            topics.setdefault(lacking, []).append(name)
    for lacking, names in topics.items():
        yield lacking, f"{'topics' if names[1:] else 'topic'} {join_names(names)}", _repeated("--topic", names)


def _repeated(option: str, values: Collection[str]) -> list[str]:
    return [word for value in values for word in (option, value)]
