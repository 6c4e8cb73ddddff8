"""`cluster health --without`: selects nodes by id or rack, and shows whether the check of a restart lets them stop."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.health.causes.listing import HEALTH, Health
from logctl.admin.listings.listing import ReadOutcome, View
from logctl.admin.listings.text import neutral
from logctl.admin.listings.wording import with_noun
from logctl.admin.nodes.rolling import LiveCluster, live_cluster
from logctl.admin.nodes.stop_obstacles import Obstacle, StopVerdict, is_worth_waiting, verdict_of
from logctl.client.deadline import Backoff, Deadline
from logctl.common.collector import collector_paused
from logctl.common.errors import DeadlineExceeded, OperationFailed, Unreachable, UsageError

_SHOWN: Final = 12
_ROUND_S: Final = 10.0
"""The last round of a wait gets this long, because a round that is cut short takes running nodes for silent."""
_ANSWERS: Final[dict[StopVerdict, str]] = {
    "safe": "safe: {} can stop now",
    "wait": "wait: {} cannot stop yet",
    "never": "never: {} cannot stop with these replicas, settings and voters",
    "unknown": "unknown: whether {} can stop could not be checked",
}


class _Round(NamedTuple):
    live: LiveCluster
    node_ids: list[int]
    obstacles: list[Obstacle]


class StopCheck:
    """Checks the stop of the nodes that `words` name: '2', '2,3' or 'rack=b'. Raises UsageError for other words."""

    def __init__(self, words: Sequence[str], *, waits: bool) -> None:
        self._waits = waits
        self._ids: set[int] = set()
        self._racks: list[str] = []
        for word in words:
            ids = [part.strip() for part in word.split(",")]
            if word.startswith("rack=") and word != "rack=":
                self._racks.append(word.removeprefix("rack="))
            elif all(part.isascii() and part.isdecimal() and len(part) <= 10 for part in ids):
                self._ids.update(map(int, ids))
            else:
                hint = "write --without 2, --without 2,3 or --without rack=b; repeat the option for several racks"
                raise UsageError(f"--without {word!r} names neither nodes nor a rack", hint)

    def look(self, session: Session) -> View:
        """Read a round, or with `waits` as many as can change the verdict. Raises UsageError for an id or a rack that
        the cluster lacks."""
        with collector_paused(unless=self._waits or session.watched):
            found = self._wait(session) if self._waits else self._read(session, session.deadline)
        verdict = verdict_of(found.obstacles)
        outcome: ReadOutcome = "ok" if verdict in ("safe", "unknown") else "failed"
        if self._waits and verdict == "wait":
            outcome = "pending"
        gaps = {str(gap.kind): OperationFailed(gap.sentence) for gap in found.obstacles if gap.is_gap}
        cluster_id, text = session.cluster.cluster_id, "".join(f"{neutral(line)}\n" for line in self._lines(found))
        view = HEALTH.view([_item(found, cluster_id)], gaps if outcome == "ok" else {}, cluster_id=cluster_id)
        nested = view.nested and view.nested._replace(headline=lambda _: text, beside_headline=_no_rows)
        return view._replace(outcome=outcome, reported_errors=gaps, nested=nested)

    def _read(self, session: Session, deadline: Deadline) -> _Round:
        live = live_cluster(session.cluster, deadline)
        node_ids = self._selected(live)
        return _Round(live, node_ids, live.obstacles(node_ids))

    def _wait(self, session: Session) -> _Round:
        """Repeat the check, also while the cluster is unreachable."""
        backoff, deadline = Backoff(0.5), session.deadline
        with session.front_end.progress() as show:
            while True:
                try:
                    found = self._read(session, deadline.at_least(_ROUND_S))
                except Unreachable, DeadlineExceeded:
                    if deadline.expired:
                        raise
                    reason = "the cluster does not respond"
                else:
                    if deadline.expired or not is_worth_waiting(found.obstacles):
                        return found
                    reason = found.obstacles[0].sentence
                show(f"waiting, {deadline.left_s:.0f} s left: {reason}")
                backoff.pause(deadline)

    def _selected(self, live: LiveCluster) -> list[int]:
        facts = live.facts
        known = facts.members | facts.observers | live.racks.keys()
        is_quorum_late = any(gap.kind == "unseen-quorum" and not gap.is_lasting for gap in facts.gaps)
        if (absent := sorted(self._ids - known)) and not is_quorum_late:  # a controller is known only from the quorum
            unseen = "" if facts.voters else "; its controllers cannot be seen"
            hint = f"the cluster has {with_noun('node', sorted(known), _SHOWN)}{unseen}"
            raise UsageError(f"--without: the cluster has no {with_noun('node', absent)}", hint)
        racks = sorted({rack for rack in live.racks.values() if rack})
        for rack in self._racks:
            if rack not in racks:
                hint = f"the cluster has {with_noun('rack', racks, _SHOWN)}" if racks else "no broker has a broker.rack"
                raise UsageError(f"--without: no broker is in rack {rack}", hint)
        return sorted(self._ids | {node_id for node_id, rack in live.racks.items() if rack in self._racks})

    def _lines(self, found: _Round) -> list[str]:
        """Return the answer, each obstacle with its remedy, and the notes."""
        nodes = with_noun("node", found.node_ids, _SHOWN)
        racks = f" ({'with ' if self._ids else ''}{with_noun('rack', self._racks)})" if self._racks else ""
        verdict = verdict_of(found.obstacles)
        hints = dict.fromkeys(obstacle.hint for obstacle in found.obstacles if obstacle.hint)
        return [
            _ANSWERS[verdict].format(nodes + racks),
            *(f"  {obstacle.verdict}: {obstacle.sentence}" for obstacle in found.obstacles),
            *(f"hint: {hint}" for hint in hints),
            *(f"note: {note}" for note in self._notes(found.live)),
        ]

    def _notes(self, live: LiveCluster) -> list[str]:
        facts = live.facts
        controllers = facts.voters - live.racks.keys()
        rackless = {node_id for node_id, rack in live.racks.items() if not rack} | controllers
        notes = {
            "down already": facts.down - (facts.voters - facts.lagging_voters),
            "not answering, and so not counted as in sync": facts.silent,
            "without a known rack, and so taken to keep running": rackless - self._ids if self._racks else set(),
        }
        lines = [f"{what}: {with_noun('node', sorted(ids), _SHOWN)}" for what, ids in notes.items() if ids]
        return lines if facts.voters or facts.gaps else [*lines, "the ZooKeeper servers were not checked"]


def _no_rows(item: Mapping[str, Any]) -> Sequence[Mapping[str, Any]]:
    return ()


def _item(found: _Round, cluster_id: str | None) -> Health:
    """Return the health that the cluster would have without the nodes."""
    live, verdict = found.live, verdict_of(found.obstacles)
    return {
        "name": cluster_id or "",
        "verdict": "healthy" if verdict == "safe" else "degraded" if verdict == "unknown" else "critical",
        "brokers": len(live.racks.keys() - live.facts.down),
        "topics": len(live.topics),
        "partitions": sum(len(topic.partitions) for topic in live.topics.values()),
        "checks": [],
        "findings": [
            {
                "severity": "warning" if obstacle.is_gap else "critical",
                "check": obstacle.kind,
                "subject": "cluster",
                "sentence": obstacle.sentence,
                "hint": obstacle.hint,
            }
            for obstacle in found.obstacles
        ],
        "causes": [],
        "muted": 0,
        "observed_since_ms": None,
        "without": {
            "nodes": found.node_ids,
            "verdict": verdict,
            "obstacles": [
                {"kind": obstacle.kind, "verdict": obstacle.verdict, "partitions": dict(obstacle.partitions)}
                for obstacle in found.obstacles
            ],
        },
    }
