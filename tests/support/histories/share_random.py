"""Seeded random histories of three members on one share partition."""

from __future__ import annotations

from itertools import accumulate
from random import Random

from support.histories.script import History, Script
from support.histories.share_client import ShareMember, describe_lag, ranges, span, started_group, stored_state

_STEPS = 60
_TYPES = ("accept", "accept", "release", "release", "release", "reject", "renew", "gap")


def random_history(seed: int) -> History:
    return lambda script: _RandomHistory(script, Random(seed)).run()


class _RandomHistory:
    """Two differences from Apache Kafka have scripted histories, and are avoided here.

    Apache Kafka delivers the trimmed part of a batch: so no trim ends inside a batch that was never fetched. Locks of
    trimmed records hold its start offset: so a history with trims neither fills the window nor names finished records.
    """

    def __init__(self, script: Script, random: Random) -> None:
        self._script, self._random = script, random
        self._trims = random.random() < 0.5
        limit, locks = random.choice([2, 3, 5]), 4000 if self._trims else 100
        script.note("configs", f"delivery limit {limit}, {locks} locks")
        configs = {"share.delivery.count.limit": str(limit), "share.partition.max.record.locks": str(locks)}
        self._members = started_group(script, "abc", configs)
        self._held: dict[ShareMember, set[int]] = {member: set() for member in self._members}
        self._largest_batch = random.choice([3, 8, 40])
        self._batch_ends = [0]
        self._log_start = self._fetched_end = 0

    def run(self) -> None:
        steps = {self._fetch: 8, self._acknowledge: 8, self._produce: 3, self._guess: 1, self._close: 1}
        steps[self._trim] = int(self._trims)
        for step in [self._produce, *self._random.choices([*steps], [*steps.values()], k=_STEPS)]:
            step(self._random.choice(self._members))
        for member in self._members:
            self._close(member)
        member = self._members[0]
        while self._acquire(member):
            member.finish("accept")
        stored_state(self._script)
        describe_lag(self._script)

    def _produce(self, _: ShareMember) -> None:
        sizes = [self._random.randint(1, self._largest_batch) for _ in range(self._random.randint(1, 4))]
        self._script.produce(*sizes)
        self._batch_ends += accumulate(sizes, initial=self._batch_ends.pop())

    def _fetch(self, member: ShareMember) -> None:
        choose = self._random.choice
        fields = {"max_records": choose([1, 3, 10, 500]), "batch_size": choose([2, 10, 500])}
        self._held[member] |= self._acquire(member, **fields, share_acquire_mode=choose([0, 1])).keys()

    def _acquire(self, member: ShareMember, **fields: int) -> dict[int, int]:
        """Fetch. An empty fetch after a trim is repeated: in Apache Kafka it has only moved the start offset."""
        if not member.fetch(**fields) and self._log_start:
            self._script.lines.pop()
            member.fetch(**fields)
        self._fetched_end = max(self._fetched_end, max(member.acquired, default=-1) + 1)
        return member.acquired

    def _acknowledge(self, member: ShareMember) -> None:
        """Acknowledge all or a part of each run of records that the member holds."""
        random, acknowledgements = self._random, []
        for first, last, _ in ranges(dict.fromkeys(self._held[member])):
            if random.random() < 0.4:
                first, last = sorted([random.randint(first, last), random.randint(first, last)])
            types = random.choices(_TYPES, k=last - first + 1 if last - first < 6 and random.random() < 0.4 else 1)
            acknowledgements.append(f"{span(first, last)} {','.join(types)}")
            kinds = zip(range(first, last + 1), types * (last - first + 1), strict=False)
            self._held[member] -= {offset for offset, kind in kinds if kind != "renew"}
        if acknowledgements:
            member.acknowledge(*acknowledgements)
        else:
            self._fetch(member)

    def _guess(self, member: ShareMember) -> None:
        """Acknowledge a record that the member does not hold."""
        offset = self._random.randint(0, self._batch_ends[-1])
        is_unfinished = offset >= self._fetched_end or any(offset in held for held in self._held.values())
        if self._trims and not (is_unfinished and offset >= self._log_start):
            return
        if member.session_epoch and offset not in self._held[member]:
            member.acknowledge(f"{offset} accept")

    def _close(self, member: ShareMember) -> None:
        if member.session_epoch:
            member.close()
            self._held[member].clear()

    def _trim(self, _: ShareMember) -> None:
        offset = self._random.randint(self._log_start, (self._log_start + self._batch_ends[-1]) // 2)
        self._log_start = (
            offset if offset <= self._fetched_end else min(end for end in self._batch_ends if end >= offset)
        )
        self._script.trim(self._log_start)
