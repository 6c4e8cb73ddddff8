"""Runs consumers of librdkafka or kafka-python as threads: python_host.py BOOTSTRAP JOURNAL.

Each line of the input is a command of `hosts.Host`. The process ends with its input.
"""

from __future__ import annotations

import json
import os
import sys
import threading
import time
import traceback
from contextlib import closing
from functools import partial
from pathlib import Path
from types import SimpleNamespace

sys.path.insert(0, str(Path(__file__).parents[3]))

from support.ordinary_site.journal import Journal


def run_librdkafka(bootstrap, member, note, stopping):
    from confluent_kafka import Consumer, KafkaException, TopicPartition

    settings = {"bootstrap.servers": bootstrap, "group.id": member.story, "client.id": member.story, **member.settings}
    if member.commit_every_s:
        settings["enable.auto.commit"] = False
    consumer = Consumer({**settings, "throttle_cb": lambda _: note("throttled")})
    consumer.subscribe(member.topics, on_assign=lambda *_: note("assigned"), on_revoke=lambda *_: note("revoked"))
    uncommitted, committed_s = {}, time.monotonic()
    while not stopping.is_set():
        record = consumer.poll(1)
        if record is not None and not record.error():
            position = partial(TopicPartition, record.topic(), record.partition())
            if process(member, record.value(), note):
                uncommitted[record.partition()] = position(record.offset() + 1)
            else:
                consumer.seek(position(record.offset()))
        if member.commit_every_s and uncommitted and time.monotonic() - committed_s >= member.commit_every_s:
            try:
                consumer.commit(offsets=list(uncommitted.values()), asynchronous=False)
                uncommitted, committed_s = {}, time.monotonic()
            except KafkaException:
                note("commit-failed")
    consumer.close()


def run_kafka_python(bootstrap, member, note, stopping):
    from kafka import KafkaConsumer

    settings = {name.replace(".", "_"): value for name, value in member.settings.items()}
    consumer = KafkaConsumer(
        *member.topics,
        bootstrap_servers=bootstrap.split(","),
        group_id=member.story,
        client_id=member.story,
        **settings,
    )
    with closing(consumer):  # after an error, an open consumer would stay in its group
        while not stopping.is_set():
            for records in consumer.poll(1000).values():
                for record in records:
                    process(member, record.value, note)


def process(member, value, note):
    """Work on a record, and return whether that succeeded."""
    number, kind, _ = value.split(b" ", 2)
    is_good = kind != b"poison"
    time.sleep(member.work_s if is_good else 0.5)
    note("processed" if is_good else "failed", int(number))
    return is_good


def supervise(bootstrap, member, note, stopping):
    """Run a member, and restart the member after an error as a service manager does."""
    run = run_librdkafka if member.library == "librdkafka" else run_kafka_python
    while not stopping.is_set():
        try:
            run(bootstrap, member, note, stopping)
        except Exception:
            traceback.print_exc()
            note("error")
            stopping.wait(5)
    note("stopped")


def main():
    bootstrap, journal, stop_events = sys.argv[1], Journal(Path(sys.argv[2])), {}
    for line in sys.stdin:
        command = SimpleNamespace(**json.loads(line))
        if command.do == "stop":
            stop_events.pop(command.id).set()
        else:
            stopping = stop_events[command.id] = threading.Event()
            note = partial(journal.note, command.story)
            threading.Thread(target=supervise, args=(bootstrap, command, note, stopping)).start()
    os._exit(0)


if __name__ == "__main__":
    main()
