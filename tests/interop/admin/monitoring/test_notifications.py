"""From the alert to the repaired record: `cluster health --notify` beside a real consumer, on both engines."""

from __future__ import annotations

import re
import shlex
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import pytest
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from support.clusters.engines import ENGINES, started
from support.fakes.receivers import TOKEN, mail_server, webhook
from support.fixtures.cli import AT_ONCE, command, environment, run_in_process
from support.waiting import wait_until

pytestmark = pytest.mark.timeout(1200)
GUIDE = (Path(__file__).parents[4] / "docs/guides/notifications.md").read_text()
PATIENCE_S = 480


@pytest.fixture
def site(tmp_path, request):
    """A node with the context `prod`, a webhook and a mail server, whose URLs are in a file."""
    with started(request.param, tmp_path, AT_ONCE) as node, webhook() as hook, mail_server() as mailbox:
        env = {f"XDG_{kind}_HOME": str(tmp_path / kind) for kind in ("CONFIG", "STATE")}
        (urls := tmp_path / "urls").touch(0o600)
        urls.write_text(f"{hook.url}\n{mailbox.url}\n")
        [unit] = re.findall(r"ExecStart=\S+ (.*)", GUIDE)
        words = re.sub(r"file:\S+", f"file:{urls}", unit).replace("30s", "1s").split()
        logctl = partial(run_in_process, env=env)
        assert logctl("context", "add", "prod", "-b", node.address).code == 0
        log = tmp_path / "watch.log"
        yield SimpleNamespace(node=node, receivers=(hook, mailbox), env=env, words=words, log=log, logctl=logctl)
        assert not any(TOKEN in path.read_text() for path in (log, *tmp_path.glob("STATE/logctl/notifications/*")))


@contextmanager
def watching(site):
    """Run the command of the guide's systemd unit, and kill it at the end."""
    env = environment(None, site.env)
    with site.log.open("w") as log, subprocess.Popen(command(*site.words), stdout=log, stderr=log, env=env) as watch:
        try:
            yield
            assert watch.poll() is None
        finally:
            watch.kill()


def received(site, pattern):
    """Wait until each receiver has a message with a line that matches, and return the texts for each receiver. An
    overloaded machine may cause further messages."""

    def matching():
        return [
            [mail["message"] for mail in one.messages if re.search(f"(?m)^{pattern}", mail["message"])]
            for one in site.receivers
        ]

    def progress():
        return f"{pattern}; received {site.receivers[0].messages}; last output: {site.log.read_text()[-1000:]}"

    wait_until(lambda: all(matching()), progress, PATIENCE_S)
    return matching()


def bill(address, stopped):
    """Write orders and consume them. Partition 0 gets a record at which the consumer pauses that partition."""
    settings = {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    producer, handled = Producer({"bootstrap.servers": address}), []
    with closing(Consumer({"bootstrap.servers": address, **settings})) as consumer:
        consumer.subscribe(["orders"], on_revoke=lambda _, partitions: consumer.resume(partitions))
        first = iter([b"1", b"2", b"3", b"poison", b"4"])
        while not stopped.wait(0.5):
            producer.produce("orders", b"0", partition=1)
            if handled and (value := next(first, None)):
                producer.produce("orders", value, partition=0)
            producer.flush()
            while (record := consumer.poll(0.1)) is not None and not record.error():
                place = TopicPartition("orders", record.partition(), record.offset())
                if record.value() == b"poison":
                    consumer.pause([place])
                    continue
                handled.append(record.value())
                with suppress(KafkaException):  # the reset removes this member
                    consumer.commit(record, asynchronous=False)
    return handled


@pytest.mark.parametrize("site", ENGINES, indirect=True)
def test_the_commands_of_the_message_set_a_poison_record_aside(site):
    assert site.logctl("topic", "create", "orders", "--partitions", "4", "-C", "prod").code == 0
    stopped = threading.Event()
    with watching(site), ThreadPoolExecutor() as pool, ExitStack() as stack:
        stack.callback(stopped.set)
        billing = pool.submit(bill, site.node.address, stopped)
        [message, *_], _ = received(site, "skip .* --topic orders:0 --to-offset 4 ")
        for receiver in site.receivers:
            receiver.messages.clear()  # an earlier end was of another problem
        show, *changes = re.findall(r": logctl ((?:record|group reset) .*)", message)
        assert site.logctl(*shlex.split(show)).out == "poison\n"
        for change in changes:
            done = site.logctl(*shlex.split(change), "-y")
            assert done.code == 0, done.err
        received(site, "ended: Group billing ")
    assert b"4" in billing.result()
    assert site.logctl("record", "consume", "orders-dlt", "-C", "prod").out == "poison\n"


@pytest.mark.parametrize("site", ["logctl"], indirect=True)
def test_an_unreachable_cluster_is_announced_once_across_a_restart_of_the_watch(site):
    site.node.kill()
    site.words += ["--timeout", "5s"]
    with watching(site):
        wait_until(lambda: site.log.read_text().count("notified URL") == 2, site.log.read_text, PATIENCE_S)
        assert site.logctl(*site.words).code == 1, "a second watch would repeat each message"
    with watching(site):
        wait_until(site.log.read_text, "the first round", PATIENCE_S)
        site.node.start()
        received(site, "ended: No broker answers")
    assert list(map(len, received(site, "critical: No broker answers"))) == [1, 1]
    assert site.logctl(*site.words, "--notify-test").code == 0
