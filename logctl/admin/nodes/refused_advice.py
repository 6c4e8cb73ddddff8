"""Keeps commands that a hosted cluster refuses out of the advice of health reports."""

from __future__ import annotations

import re
from typing import Final

from logctl.client.deadline import Deadline
from logctl.client.description import VENDOR_HINT, Trait, description_of
from logctl.client.routing import Cluster

_NEEDS: Final[dict[str, Trait | str]] = {
    "partition elect": "ElectLeaders",
    "node decommission": "UnregisterBroker",
    "topic trim": "DeleteRecords",
    "cluster quorum-": "AddRaftVoter",
    "txn abort": "WriteTxnMarkers",
    r"reassign|topic alter \S+ --replication-factor": Trait.REASSIGNMENT,
    "reassign throttle": Trait.THROTTLES,
    "logdir|topic size|compact trigger": Trait.LOG_DIRS,
    "acl grant": Trait.ACLS,
    "quota set": Trait.QUOTAS,
}
"""A regular expression for commands -> the trait or the API that they need."""


def refused_commands(cluster: Cluster, deadline: Deadline) -> tuple[str, ...]:
    """Return regular expressions for the commands that another vendor's cluster refuses."""
    description = description_of(cluster, deadline)
    if description.is_standard:
        return ()
    return tuple(
        command
        for command, need in _NEEDS.items()
        if (description.fact(need).obstacle if isinstance(need, Trait) else not cluster.offers(need))
    )


def names_refused(text: str, refused: tuple[str, ...]) -> bool:
    """Return whether the text contains a refused command."""
    return any(re.search(f"logctl (?:{command})", text) for command in refused)


def usable_hint(hint: str, refused: tuple[str, ...]) -> str:
    """Return the hint without the clauses that advise a refused command."""
    if not names_refused(hint, refused):
        return hint
    clauses = [clause for clause in re.split("(?=, or |; )", hint) if not names_refused(clause, refused)]
    return "".join(clauses).removeprefix(", or ").removeprefix("; ") or VENDOR_HINT
