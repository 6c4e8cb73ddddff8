"""Names the dead letters of a redrive that the other cluster of a failover may have sent back already."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.consequence import Consequence
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.resource_kinds import AddedConsequences
from logctl.admin.contexts.session import Session
from logctl.admin.copying.arguments import copies_in, unremembered_letters
from logctl.admin.copying.ledger import LeftOut, ledger_of, read_ledger
from logctl.admin.copying.progress import read_progress
from logctl.services.mirror.model.local_copies import local_copies


def letters_before_failover(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the harm of a new redrive whose dead letters were on both clusters. A group's offsets move with a failover,
    and the ledger does not."""
    for copy in copies_in(plan):
        if not (copy["to_origin"] and copy.get("skips_copied")) or copy["group"] or read_progress(copy):
            continue
        name = copy["source"]
        for mirror in local_copies(session.cluster, [name], session.deadline):
            ends = mirror.topics[name].ends if mirror.phase.is_failed_over else {}
            ledger = read_ledger(session, ledger_of(copy), name, ends) if ends else {}
            spans = ([number, first, min(end, ends.get(number, 0))] for number, first, end in copy["spans"])
            unsent = [span for span in LeftOut.by_ledger(ledger, copy["ledger"]).shortened(spans) if span[1] < span[2]]
            if unsent:
                yield unremembered_letters(name, unsent, f"were also on the source of mirror {mirror.mirror}")
                break


ADDED_CONSEQUENCES: Final = AddedConsequences(letters_before_failover)
