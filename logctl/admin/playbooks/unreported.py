"""Refuses conditions about replicas on a cluster that does not report replicas, where empty lists would look sound."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

from logctl.admin.expressions.expressions import Expression, FaultyExpression

_REPLICA_FIELD: Final = re.compile(r"""[.'"]\s*(under_replicated|under_min_isr|replicas|isr|replication_factor)\b""")


def known_truth(condition: Expression, facts: Mapping[str, Any]) -> bool:
    """Evaluate a condition. Raises FaultyExpression if it reads unreported replicas and does not handle that case."""
    field = None if "reports_replicas" in condition.text else _REPLICA_FIELD.search(condition.text)
    if field and any(_lacks_replicas(facts.get(name)) for name in condition.names):
        raise FaultyExpression(
            f"`{condition.text}` cannot be evaluated: this cluster does not report replicas, so {field[1]} is unknown",
            "to continue on such a cluster, write the condition as `!cluster.reports_replicas || ...`",
        )
    return condition.truth(facts)


def _lacks_replicas(fact: Any) -> bool:
    """Return whether the cluster, a topic, a partition with a leader, or a broker that leads has no replicas."""
    match fact:
        case list():
            return any(map(_lacks_replicas, fact))
        case {"reports_replicas": False} | {"leader": int(), "replicas": []}:
            return True
        case {"partitions": int(count), "replication_factor": 0} | {"leaders": int(count), "replicas": 0}:
            return count > 0
    return False
