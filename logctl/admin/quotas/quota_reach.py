"""Whether a quota can limit a client, and which of the present clients it would slow."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, Severity, note, unknown, warning
from logctl.admin.changes.registry import find
from logctl.admin.listings.units import rate_text, size_text
from logctl.admin.listings.wording import join_names
from logctl.admin.quotas.client_survey import ClientSurvey, SeenClient, TrafficRates
from logctl.admin.quotas.quotas import Subject, in_order, limit_text, subject_arguments, typed_limit
from logctl.client.names import or_near
from logctl.security.quotas import ANONYMOUS, CLIENT_ID, USER, Names, QuotaEntity, client, counted_together, precedence

PRODUCE_RATE: Final = "producer_byte_rate"
CONSUME_RATE: Final = "consumer_byte_rate"
UNNAMED: Final = "\0"
"""Stands for a user, client id or address that no quota names."""
_SHOWN: Final = 3
_USUAL_BATCH_MAX_BYTES: Final = 2**20

QuotaLimits = Mapping[Subject, Mapping[str, float]]


class QuotaReach(NamedTuple):
    """Judges quotas of users and client ids. `quotas`: all quotas after the change. `is_anonymous`: no listener has
    logins."""

    quotas: QuotaLimits
    survey: ClientSurvey
    is_anonymous: bool

    def obstacle(self, subject: Subject, limits: Mapping[str, float]) -> Consequence | None:
        """Return a warning if one of these limits can match no client, or is overridden for all of its clients."""
        parts = dict(subject.parts)
        if self.is_anonymous and parts.get(USER) not in (None, ANONYMOUS):
            command = _set_command(Subject(((CLIENT_ID, parts.get(CLIENT_ID) or "ID"),)), limits)
            return warning(
                "quota-without-logins",
                f"the quota of {subject.phrase} limits no client: no listener has logins, so every user is {ANONYMOUS}",
                f"to limit a client id: {command}",
                entity=str(subject),
                limits=list(limits),
            )
        overridden = {key: names for key in limits if (names := self._overridden_client(subject, key))}
        for key, names in overridden.items():
            winner = self._winner(key, names) or subject
            specific = Subject(
                in_order((kind, None if name == UNNAMED else name or None) for kind, name in names.items())
            )
            return warning(
                "quota-shadowed",
                f"{key} of {subject.phrase} limits no present client: the quota of {winner.phrase} "
                f"({limit_text(key, self.quotas[winner][key])}) takes precedence",
                f"to apply the limit: {_set_command(specific, {name: limits[name] for name in overridden})}",
                entity=str(subject),
                limits=list(overridden),
                winner=str(winner),
            )
        return None

    def _overridden_client(self, subject: Subject, key: str) -> Names | None:
        """Return a client of the subject, if other quotas win for every possible client, or for every present client
        of a subject that is no default."""
        parts = dict(subject.parts)
        possible = client(parts.get(USER) or self._unknown_user, parts.get(CLIENT_ID) or UNNAMED)
        matching = self._matching(subject) if None not in parts.values() else []
        present = [self._names(seen) for seen in [seen for seen in matching if _uses(seen, key)] or matching]
        if self._winner(key, possible) != subject:
            return present[0] if present and CLIENT_ID in parts else possible
        if present and self.survey.is_complete and all(self._winner(key, names) != subject for names in present):
            return present[0]
        return None

    def absence(self, subject: Subject) -> Consequence | None:
        """Return a note if it is certain that no present client has the subject's names."""
        named = {kind: name for kind, name in subject.parts if name is not None}
        has_unnamed = any(seen.client_id is None for seen in self.survey.clients)
        if not named or not self.survey.is_complete or has_unnamed or self._matching(subject):
            return None
        present = {self._names(seen)[kind] for seen in self.survey.clients for kind in named}
        message = or_near(f"no present client matches {subject.phrase}", named.values(), sorted(present))
        return note("quota-unmatched", f"{message}; the quota applies once a client does", entity=str(subject))

    def limited(self, subject: Subject, key: str) -> list[SeenClient]:
        """Return the present producers or consumers to which this limit of the subject applies."""
        active = (seen for seen in self._matching(subject) if _uses(seen, key))
        return [seen for seen in active if self._winner(key, self._names(seen)) == subject]

    def traffic_rows(self, subject: Subject, key: str) -> Iterator[Consequence]:
        """Yield the clients that a byte rate would slow, or else the clients that it would apply to."""
        clients = sorted(self.limited(subject, key), key=lambda seen: -sum(_rates(seen, key).values()))
        loads: dict[tuple[QuotaEntity, int], float] = defaultdict(float)
        for seen in clients:
            for (broker, _), rate in _rates(seen, key).items():
                loads[counted_together(subject.parts, self._names(seen)), broker] += rate
        exceeding = {entity for (entity, _), load in loads.items() if load > self.quotas[subject][key]}
        slowed = [seen for seen in clients if counted_together(subject.parts, self._names(seen)) in exceeding]
        if not (shown := slowed or clients):
            return
        groups = sorted({group for seen in shown for group in seen.groups}) if key == CONSUME_RATE else []
        fields = {"entity": str(subject), "limit": key, "groups": groups}
        documents = [_client_document(seen, key) for seen in shown]
        texts = [_client_text(seen, key) for seen in shown[:_SHOWN]]
        message = "; ".join(texts + [f"and {len(shown) - _SHOWN:,} more"] * (len(shown) > _SHOWN))
        is_known = self.survey.is_complete and not any(seen.throttled_share for seen in shown)
        kind, label = ("quota-slows", "Slows") if slowed else ("quota-covers", "Within it" if is_known else "Covers")
        yield Consequence(kind, Severity.NOTE, message, {**fields, "clients": documents}, label=label)
        if slowed and key == PRODUCE_RATE:
            yield note("producer-timeouts", "a slowed producer's records can time out and fail")
        if slowed and len(groups) > 1 and (client_id := dict(subject.parts).get(CLIENT_ID)):
            message = f"{len(groups):,} groups use the client id {client_id} and share this limit: {join_names(groups)}"
            advice = "to limit only one group, give its consumers their own client.id"
            yield Consequence("quota-shared", Severity.WARNING, message, fields, advice)

    def gap(self) -> Consequence | None:
        """Return the statement that further clients may be slowed, if the survey is incomplete."""
        if self.survey.is_complete:
            return None
        reason = next((error.message for error in self.survey.failures.values()), "only the busiest are reported")
        if self.survey.unmeasured:
            reason = "the cluster reports only the client ids of group members"
        return unknown(f"some clients that the quota may slow are unknown: {reason}")

    @property
    def _unknown_user(self) -> str:
        return ANONYMOUS if self.is_anonymous else UNNAMED

    def _names(self, seen: SeenClient) -> Names:
        return client(seen.user or self._unknown_user, seen.client_id or "")

    def _matching(self, subject: Subject) -> list[SeenClient]:
        return [
            seen
            for seen in self.survey.clients
            if seen.client_id is not None
            and all(name in (None, self._names(seen)[kind]) for kind, name in subject.parts)
        ]

    def _winner(self, key: str, names: Names) -> Subject | None:
        subjects = (Subject(in_order(entity)) for entity in precedence(names))
        return next((subject for subject in subjects if key in self.quotas.get(subject, ())), None)


def oversized_batches(
    subject: Subject, limit: float, window_s: int, topics: Sequence[str], largest: Mapping[str, int]
) -> Iterator[Consequence]:
    """Yield that Apache Kafka never delivers a batch that exceeds the bytes of a whole quota window. `largest`: the
    largest recent batch of those of the consumers' `topics` that could be read. Small recent batches are no
    assurance: the same producer fills larger batches in a burst."""
    allowed = limit * window_s
    rule = f"Apache Kafka delivers no batch above {size_text(allowed)}, which is {window_s} s of this quota"
    if blocked := sorted(topic for topic in topics if largest.get(topic, 0) > allowed):
        size_bytes = max(largest[topic] for topic in blocked)
        rate = _rate_for_batch(size_bytes, window_s)
        yield warning(
            "quota-below-batch",
            f"consumers of {join_names(blocked)} stop at a batch of {size_text(size_bytes)}: {rule}",
            f"to let them read: {_set_command(subject, {CONSUME_RATE: rate})}",
            entity=str(subject),
            topics=blocked,
            batch_bytes=size_bytes,
            needed_rate=rate,
        )
    elif allowed < _USUAL_BATCH_MAX_BYTES:
        rate = _rate_for_batch(_USUAL_BATCH_MAX_BYTES, window_s)
        command = _set_command(subject, {CONSUME_RATE: rate})
        advice = f"to allow batches of {size_text(_USUAL_BATCH_MAX_BYTES)}: {command}"
        message = f"{rule}; a consumer stops at such a batch"
        yield warning("quota-batch-limit", message, advice, entity=str(subject), needed_rate=rate)


def _rate_for_batch(batch_bytes: int, window_s: int) -> int:
    """Return the lowest rate at which such a batch is delivered."""
    return math.ceil(1.1 * batch_bytes / window_s / 1024) * 1024  # the response's other fields count too


def _set_command(subject: Subject, limits: Mapping[str, float]) -> str:
    typed = {key: typed_limit(key, value) for key, value in limits.items()}
    return find("quota", "set").advised({"limits": typed, **subject_arguments(subject)}).line


def _rates(seen: SeenClient, key: str) -> TrafficRates:
    return seen.produced if key == PRODUCE_RATE else seen.fetched


def _uses(seen: SeenClient, key: str) -> bool:
    if key not in (PRODUCE_RATE, CONSUME_RATE):
        return True
    return bool(_rates(seen, key)) or (key == CONSUME_RATE and bool(seen.assigned))


def _client_document(seen: SeenClient, key: str) -> dict[str, object]:
    rates = _rates(seen, key)
    rate = round(sum(rates.values()), 1) if rates or seen.is_measured else None
    return {"user": seen.user, "client_id": seen.client_id, "address": seen.address, "bytes_per_s": rate}


def _client_text(seen: SeenClient, key: str) -> str:
    rates = _rates(seen, key)
    busiest = [topic for _, topic in sorted(rates, key=lambda place: -rates[place])]
    topics = join_names(dict.fromkeys(busiest or sorted(topic for topic, _ in seen.assigned)), 2)
    who, rate = f"{seen.client_id or 'a client'} on {seen.address}", rate_text(sum(rates.values()))
    if key == PRODUCE_RATE:
        return f"{who}, which writes {rate} to {topics}"
    if seen.groups:
        who += f" (group{'s' * (len(seen.groups) > 1)} {join_names(sorted(seen.groups), 2)})"
    if seen.is_measured:
        return f"{who}, which reads {rate} of {topics}"
    return f"{who}, which needs about {rate} to keep up with {topics}" if rates else f"{who}, which reads {topics}"
