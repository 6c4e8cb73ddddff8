"""What ending a transaction releases for the readers of committed records."""

from __future__ import annotations

from collections.abc import Iterator

from logctl.admin.changes.consequence import Consequence, note, notes_only
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.partitions.partitions import place_text
from logctl.client.admin.transactions import describe_transactions
from logctl.client.positions import ranges


@notes_only
def ended_transaction_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the records behind the last stable offsets of the transactions' partitions."""
    cluster, deadline = session.cluster, session.deadline
    aborted = (step.arguments for step in plan.steps if step.action == "transaction.abort")
    places = {(arguments["topic"], arguments["partition"]) for arguments in aborted}
    if names := [step.arguments["transactional_id"] for step in plan.steps if step.action == "transaction.terminate"]:
        described = describe_transactions(cluster, names, deadline).transactions
        places.update(place for transaction in described for place in transaction.places)
    whole, stable = (ranges(cluster, places, committed, deadline) for committed in (False, True))
    held = {place: count for place in sorted(places) if (count := whole[place].end - stable[place].end) > 0}
    if held:
        records, partitions = sum(held.values()), list(map(place_text, held))
        message = (
            f"read_committed consumers of {join_names(partitions)} can move past up to {counted(records, 'record')}, "
            "and never get the aborted records among them"
        )
        yield note("readers-unblocked", message, partitions=partitions, records=records)
