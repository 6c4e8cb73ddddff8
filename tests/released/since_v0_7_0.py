"""The tests of the data that `v0.7.0/write_data.py` lists, for that release and each later release."""

import re
import subprocess
import sys

import pytest
from released.archives import opened
from released.since_v0_6_0 import *  # noqa: F403 - the tests, their fixtures and `pytestmark`
from support.fakes.receivers import webhook
from support.shared.record_copies import read
from support.waiting import wait_until

INTERRUPTED, WEBHOOK_PORT = "127.0.0.1:9624", 9625


@pytest.fixture(scope="module")
def interrupted(release, tmp_path_factory):
    with opened(release, tmp_path_factory.mktemp("interrupted"), "interrupted", None) as cluster:
        yield cluster


def test_a_killed_copy_with_transactions_delivers_each_record_once(interrupted):
    interrupted("record", "copy", "letters", "once", "-y")
    assert sorted(record.value for record in read(INTERRUPTED, "once")) == [b"a", b"b", b"c"]


def test_a_killed_copy_without_transactions_repeats_only_its_last_record(interrupted):
    interrupted("record", "copy", "letters", "repeated", "--allow-repeats", "-y")
    copied = [record.value for record in read(INTERRUPTED, "repeated")]
    assert (set(copied), len(copied)) == ({b"a", b"b", b"c"}, 4)


def test_a_sealed_topic_gets_its_settings_back_and_its_notification_still_arrives(interrupted):
    assert not interrupted.changed_answers()
    [reopen] = re.findall(r"reopen the topic: logctl (.*)", interrupted.run("cluster", "health", "closed-topics").out)
    interrupted(*reopen.split(), "-y")
    assert interrupted("config", "get", "--topic", "sealed", "max.message.bytes").strip() == "5000"
    with webhook(WEBHOOK_PORT) as hook:
        words = "cluster", "health", "closed-topics", "--watch", "2m", "--notify", hook.url
        with subprocess.Popen([sys.executable, "-P", "-m", "logctl", *words], env=interrupted.env) as watch:
            try:
                wait_until(lambda: hook.messages, "the stored notification")
            finally:
                watch.kill()
    assert "sealed" in hook.messages[0]["title"]
