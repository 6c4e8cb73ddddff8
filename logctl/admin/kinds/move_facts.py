"""The facts for a plan of moves, with the past rates, which need the groups."""

from __future__ import annotations

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates
from logctl.admin.contexts.session import Session
from logctl.admin.moves.facts import DISKS, PAST_RATES, WRITE_RATES, MoveFacts, observe_facts

_PAST_RATES_S: Final = 30.0


def _observe(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read the facts. The time for past rates does not count against the session's deadline."""
    seen = observe_facts(session, names)
    facts = MoveFacts(**(seen.states[DISKS.name] or {}), **(seen.states.get(WRITE_RATES.name) or {}))
    for name in names:
        if name.startswith(PAST_RATES) and facts.sizes:
            from logctl.admin.usage.traffic import past_traffic

            period_ms, patience = int(name.removeprefix(PAST_RATES)), session.deadline.at_least(_PAST_RATES_S)
            writes, reads, notes = past_traffic(session.cluster, facts.sizes, facts.write_rates, period_ms, patience)
            session.deadline.extend(patience.elapsed_s)
            seen.states[name] = {"mean_write_rates": writes, "read_rates": reads, "rate_notes": notes}
    return seen


MOVE_FACTS_KIND: Final = ResourceKind(DISKS.kind, observe=_observe)
