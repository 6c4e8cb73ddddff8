"""Plays one story on a site: writes the story's records, and starts and stops its consumers."""

from __future__ import annotations

import itertools
import time
from collections.abc import Sequence
from contextlib import closing
from dataclasses import asdict
from functools import partial
from typing import TYPE_CHECKING

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource
from support.waiting import wait_until

if TYPE_CHECKING:
    from support.ordinary_site.hosts import Host
    from support.ordinary_site.model import Story
    from support.ordinary_site.running import Site


class SiteClosed(Exception):
    """Ends a script when the site closes."""


class Player:
    """A script may change `records_per_s` and `partitions`."""

    def __init__(self, site: Site, story: Story) -> None:
        self.site, self.story = site, story
        self.records_per_s, self.partitions = story.records_per_s, story.partitions
        self.topics = site.quiet_topics if story.name == "crowd" else [story.name]
        self.note = partial(site.journal.note, story.name)
        # A broker answers a connection's requests in turn, so stories that share a producer delay each other.
        settings = {"bootstrap.servers": site.bootstrap, "client.id": f"{story.name}-writer", "log_level": 0}
        self.producer = Producer({**settings, "throttle_cb": lambda _: site.journal.note("default-quota", "throttled")})
        self._numbers, self._batches = itertools.count(), itertools.count()
        self._records_due = 0.0
        self._members: list[int] = []

    def wait(self, duration_s: float | None) -> None:
        if self.site.closing.wait(duration_s):
            raise SiteClosed

    def write_due_records(self) -> None:
        """Write the records of one second, all to one partition as the clients' sticky partitioners do."""
        count, self._records_due = divmod(self._records_due + self.records_per_s, 1)
        if count:
            self.write(int(count), [next(self._batches) % self.partitions])

    def write(self, count: int, partitions: Sequence[int] = (), *, kind: str = "good") -> None:
        """Write `count` records to each of the partitions, by default to all. Consumers fail on the kind `poison`."""
        for partition, _ in itertools.product(partitions or range(self.partitions), range(count)):
            number = next(self._numbers)
            record = self._record(number, kind, self.story.record_age_s)
            on_delivery = partial(self._note_delivery, number)
            self.producer.produce(self.story.name, partition=partition, on_delivery=on_delivery, **record)

    def write_backlog(self) -> None:
        """Write the backlog, which the journal gets as one event."""
        for topic, partition, _ in itertools.product(self.topics, range(self.partitions), range(self.story.backlog)):
            record = self._record(next(self._numbers), "good", self.story.backlog_age_s)
            self.producer.produce(topic, partition=partition, **record)
        assert self.producer.flush(240) == 0
        self.note("backlog", len(self.topics) * self.partitions * self.story.backlog)

    def _record(self, number: int, kind: str, age_s: float) -> dict[str, object]:
        return {
            "key": str(number if number % 1000 == 0 else number % 10),  # compaction keeps every thousandth record
            "value": f"{number} {kind} ".ljust(self.story.record_bytes, "x"),
            "timestamp": int((time.time() - age_s) * 1000),
        }

    def _note_delivery(self, number: int, error: object, _record: object) -> None:
        self.note("not-produced" if error else "produced", number)

    def start_member(self, host: Host | None = None) -> None:
        host = host or self.site.hosts[self.story.member.library]
        self._members.append(host.start(story=self.story.name, topics=self.topics, **asdict(self.story.member)))

    def stop_oldest_member(self) -> None:
        self.site.hosts[self.story.member.library].stop(self._members.pop(0))

    def commit_start(self) -> None:
        """Commit offset 0 in all partitions. On a new cluster, wait for the group's coordinator."""
        offsets = [TopicPartition(topic, number, 0) for topic in self.topics for number in range(self.partitions)]

        def commit() -> bool:
            try:
                return not any(partition.error for partition in consumer.commit(offsets=offsets, asynchronous=False))
            except KafkaException:
                return False

        # librdkafka's admin client can abort the process while a group has no coordinator.
        with closing(Consumer({"bootstrap.servers": self.site.bootstrap, "group.id": self.story.name})) as consumer:
            wait_until(commit, f"the first commit of {self.story.name}", 180, max_pause_s=1)

    def configure(self, kind: str, name: object, setting: str, value: object | None) -> None:
        """Set a setting of a topic, broker or group. None removes the setting."""
        operation = AlterConfigOpType.DELETE if value is None else AlterConfigOpType.SET
        entry = ConfigEntry(setting, None if value is None else str(value), incremental_operation=operation)
        resource = ConfigResource(kind, str(name), incremental_configs=[entry])
        self.site.admin.incremental_alter_configs([resource])[resource].result()

    def run_in_java(self, do: str, **arguments: object) -> None:
        """Start an administrative call that librdkafka lacks."""
        self.site.hosts["java"].start(do=do, story=self.story.name, **arguments)
