"""Which steps of a playbook reach beyond the cluster: to a machine, a service, a file or a secret."""

from __future__ import annotations

import re
from typing import Final

from logctl.admin.changes.registry import find
from logctl.admin.expressions.expressions import names_in
from logctl.admin.playbooks.model import ChangeStep, LoopStep, PlaybookStep, RemoteStep

_CLUSTER_NOUNS: Final = (
    "acl", "cluster", "compact", "config", "group", "logdir", "partition", "quota", "reassign", "state", "stream",
    "topic", "txn", "user",
)  # fmt: skip
_CLUSTER_VERBS: Final = (("node", "drain"), ("node", "fill"))
_PLACES: Final = re.compile("FILE|DIR|PATH|URL|HOST|CLUSTER|CONTEXT")


def leaves_cluster(step: PlaybookStep) -> bool:
    """Return whether the step, or a step in its loop or `undo`, works on a machine or a service, or takes the name of a
    file, an address or a secret from a variable."""
    return acts_outside(step) or any(map(leaves_cluster, step.undo or ()))


def acts_outside(step: PlaybookStep) -> bool:
    """Return the same as `leaves_cluster`, without regard to the step's own `undo`."""
    kind = step.kind
    if isinstance(kind, LoopStep):
        return any(map(leaves_cluster, kind.steps))
    if not isinstance(kind, ChangeStep):
        return isinstance(kind, RemoteStep)
    if kind.noun not in _CLUSTER_NOUNS and kind[:2] not in _CLUSTER_VERBS:
        return True
    if kind.noun == "state":  # the parameters of a state file can name secrets
        return bool(names_in(kind.arguments))
    fields = find(kind.noun, kind.verb).fields_named(*kind.arguments)
    places = (field for field in fields if field.about.takes_secret or _PLACES.search(field.about.value))
    return any(names_in(kind.arguments[field.name]) for field in places)
