"""Records the habits of the site's real consumers on Apache Kafka, once a second, with librdkafka as the observer.

    python tests/support/ordinary_site/recorded/record.py [STORY]...

`lag_stories/recording.py` describes the format of STORY.jsonl. The scripts, and so the faults, begin at second 20.
"""

from __future__ import annotations

import json
import struct
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any, Final

sys.path.insert(0, str(Path(__file__).parents[3]))

from confluent_kafka import OFFSET_BEGINNING, Consumer, IsolationLevel, TopicPartition
from confluent_kafka.admin import OffsetSpec
from support.ordinary_site.journal import read_journal
from support.ordinary_site.running import Site, exit_on_signals, running_site
from support.ordinary_site.stories import STORIES, select
from support.ordinary_site.truth import Span

PLAY_AT_S: Final = 20
DURATION_S: Final = 190


class Observer:
    def __init__(self, site: Site) -> None:
        self._site = site
        self._commits: dict[tuple[str, int], tuple[int, float]] = {}
        self._member_numbers: dict[str, dict[str, int]] = defaultdict(dict)
        self._reader = Consumer(
            {"bootstrap.servers": site.bootstrap, "group.id": "observer", "enable.auto.commit": False}
        )
        topic = site.admin.list_topics(timeout=60).topics["__consumer_offsets"]
        self._reader.assign([TopicPartition(topic.topic, number, OFFSET_BEGINNING) for number in topic.partitions])
        self.start_s = time.time() + 3

    def close(self) -> None:
        self._reader.close()

    def read_commits(self, until_s: float) -> None:
        for record in self._reader.consume(100_000, max(0.01, until_s - time.time())):
            key, value = record.key(), record.value()
            if record.error() or not value or key[:2] != b"\0\1":
                continue
            (length,) = struct.unpack_from(">h", key, 2)
            group, topic = key[4 : 4 + length].decode(), key[6 + length : -4].decode()
            if group == topic:
                commit_t = round(record.timestamp()[1] / 1000 - self.start_s, 1)
                self._commits[group, int.from_bytes(key[-4:])] = int.from_bytes(value[2:10]), commit_t

    def sample(self) -> Iterator[tuple[str, dict[str, Any]]]:
        admin = self._site.admin
        partitions = {
            name: [TopicPartition(name, number) for number in range(player.partitions)]
            for name, player in self._site.players.items()
        }
        request = {partition: OffsetSpec.latest() for topic in partitions.values() for partition in topic}
        stable, ends = (
            {key: answer.result().offset for key, answer in admin.list_offsets(request, isolation_level=level).items()}
            for level in (IsolationLevel.READ_COMMITTED, IsolationLevel.READ_UNCOMMITTED)
        )
        for name, description in admin.describe_consumer_groups(list(partitions)).items():
            group = None if description.exception() else description.result()
            commits = [self._commits.get((name, partition.partition), (None, None)) for partition in partitions[name]]
            numbers, members = self._member_numbers[name], {}
            for member in group.members if group else ():
                owned = [entry.partition for entry in member.assignment.topic_partitions if entry.topic == name]
                members[numbers.setdefault(member.member_id, len(numbers))] = sorted(owned)
            fields = {
                "state": group.state.name if group else "UNKNOWN",
                "members": members,
                "end": [ends[partition] for partition in partitions[name]],
                "held": [ends[partition] - stable[partition] for partition in partitions[name]],
                "committed": [offset for offset, _ in commits],
                "commit_t": [commit_t for _, commit_t in commits],
            }
            yield name, fields


def record(site: Site) -> None:
    lines, last, is_playing = defaultdict(list), defaultdict(dict), False
    with closing(Observer(site)) as observer:
        second = -1
        while second < DURATION_S:
            observer.read_commits(observer.start_s + second + 1)
            second = round(time.time() - observer.start_s)
            if second >= PLAY_AT_S and not is_playing:
                site.play()
                is_playing = True
            for name, fields in observer.sample():
                if changed := {key: value for key, value in fields.items() if last[name].get(key) != value}:
                    lines[name].append(json.dumps({"t": second, **changed}, separators=(",", ":")) + "\n")
                last[name] = fields
    journal, run = read_journal(site.journal.path), Span(observer.start_s, time.time())
    for name, story_lines in lines.items():
        Path(__file__).with_name(f"{name}.jsonl").write_text("".join(story_lines))
        spans = [
            [round(at_s - observer.start_s) for at_s in span] for span in STORIES[name].confirm(journal[name], run)
        ]
        print(name, f"confirmed in {spans}" if spans else "NOT CONFIRMED")
    assert not site.failures(), site.failures()


def main() -> None:
    exit_on_signals()
    stories = select(*sys.argv[1:] or "*")
    stories = [story for story in stories if story.member and story.member.do != "share" and story.name != "crowd"]
    with tempfile.TemporaryDirectory() as folder, running_site(Path(folder), "apache", stories, quiet_topics=0) as site:
        record(site)


if __name__ == "__main__":
    main()
