"""The facts for a plan of moves, with the past rates, which need the groups."""

from __future__ import annotations

from typing import Final
from weakref import WeakKeyDictionary

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, State
from logctl.admin.contexts.session import Session
from logctl.admin.moves.facts import DISKS, PAST_RATES, WRITE_RATES, MoveFacts, observe_facts
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster

_PAST_RATES_S: Final = 30.0
_REUSE_S: Final = 60.0

_latest_rates: Final[WeakKeyDictionary[Cluster, tuple[str, State, Deadline]]] = WeakKeyDictionary()
"""The past rates that were last measured for a plan: the resource's name, its state, and its lifetime."""


def _observe(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read the facts. A preview asks for past rates alone, and gets those that its plan has just measured."""
    if latest := _latest_rates.get(session.cluster):
        name, state, lifetime = latest
        if names == (name,) and not lifetime.expired:
            return ObservedStates({name: state}, {})
    seen = observe_facts(session, names)
    facts = MoveFacts(**(seen.states[DISKS.name] or {}), **(seen.states.get(WRITE_RATES.name) or {}))
    for name in names:
        if name.startswith(PAST_RATES) and facts.sizes:
            seen.states[name] = _measure_rates(session, facts, int(name.removeprefix(PAST_RATES)))
            if WRITE_RATES.name in names:
                _latest_rates[session.cluster] = name, seen.states[name], Deadline(_REUSE_S)
    return seen


def _measure_rates(session: Session, facts: MoveFacts, period_ms: int) -> State:
    """Read the past rates. That time does not count against the session's deadline."""
    from logctl.admin.moves.past_traffic import past_traffic

    patience = session.deadline.at_least(_PAST_RATES_S)
    writes, reads, notes, method = past_traffic(session.cluster, facts.sizes, facts.write_rates, period_ms, patience)
    session.deadline.extend(patience.elapsed_s)
    return {"mean_write_rates": writes, "read_rates": reads, "rate_notes": notes, "method_notes": method}


MOVE_FACTS_KIND: Final = ResourceKind(DISKS.kind, observe=_observe)
