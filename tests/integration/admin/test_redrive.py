"""`record copy` changes headers: a redrive restores the original, and options keep, drop or set headers."""

import os
import re
import shlex

import pytest
from support.clusters.node import running_node
from support.command_runner import run_command
from support.shared.record_copies import Stored, read, write

from logctl.client.deadline import now_ms


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node")) as node:
        yield node.address


@pytest.fixture
def logctl(address, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))

    def run(line):
        done = run_command(*shlex.split(line), env={**os.environ, "LOGCTL_BOOTSTRAP_SERVER": address})
        assert done.code == 0, done.out + done.err
        return done

    return run


def test_a_record_returns_as_it_was_written_unless_options_change_it(address, logctl):
    logctl("topic create pay --partitions 2")
    original = Stored(1, b"k", None, [("trace", b"\xff"), ("empty", None), ("trace", b"")], now_ms() - 60_000)
    write(address, "pay", [original])
    logctl("record copy pay aside --create --origin-headers -y")
    for options in ("", "--keep-bookkeeping", "--drop-header 'tr*' --set-header empty=no --timestamps now"):
        logctl(f"record copy aside --to-origin {options} {options and '--no-skip-copied'} -y")
    _, returned, kept, changed = read(address, "pay")
    assert (returned, [kept]) == (original, read(address, "aside"))
    assert changed.headers == [("empty", b"no")]
    assert changed.timestamp > original.timestamp
    logctl("record copy aside bare --create --drop-header '*' -y")
    assert read(address, "bare") == [kept._replace(headers=None)]


def test_the_warning_about_a_share_groups_dead_letter_has_a_command_that_copies_the_original(address, logctl):
    logctl("topic create jobs dlq.jobs --partitions 1")
    job = Stored(0, b"k", b"v", [("ce_type", b"job")], now_ms())
    write(address, "jobs", [job])
    origin = [("__dlq.errors.topic", b"jobs"), ("__dlq.errors.partition", b"0"), ("__dlq.errors.offset", b"0")]
    write(address, "dlq.jobs", [job._replace(headers=origin)])
    [command] = re.findall(r"are missing in 1 record.*`logctl (.+)`", logctl("record copy dlq.jobs --to-origin -y").err)
    logctl(f"{command} -y")
    assert read(address, "jobs") == [job, job._replace(headers=None), job]
