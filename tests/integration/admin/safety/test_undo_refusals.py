"""An undo that cannot work is refused, also in its preview, with a command that does."""

import shlex
from contextlib import closing

import pytest
from confluent_kafka import Consumer
from support.change_laws.operator import Crash
from support.clients.librdkafka import SILENCE

from logctl.admin.compaction import cleaner_settings
from logctl.client.routing import Cluster

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]

OWN = {"cleanup.policy": "compact", "compression.type": "lz4", "retention.ms": "86400000"}


def refusal(logctl, plan_id):
    """Return the error of the plan's undo, which the preview must share."""
    [error] = {logctl(f"audit undo {plan_id} {option}", code=1).err for option in ("--dry-run", "-y")}
    assert logctl.writes == []
    return error


@pytest.mark.parametrize(
    ("line", "is_sealed"),
    [
        ("topic delete @ -C saving", False),
        ("topic delete @ -C saving", True),
        ("topic trim @:0 --before-offset 1", False),
        ("compact trigger @", False),
    ],
)
def test_temporary_settings_of_a_killed_change_are_not_passed_over(logctl, tmp_path, monkeypatch, line, is_sealed):
    offers = Cluster.offers
    monkeypatch.setattr(Cluster, "offers", lambda cluster, api: api != "CompactPartitions" and offers(cluster, api))
    monkeypatch.setattr(cleaner_settings, "_wait_for_cleaner", lambda *_: ())
    if is_sealed:
        monkeypatch.setattr("logctl.admin.restoring.closing.honour_closed_topics", lambda *_: False)
    if "saving" in line:
        logctl(f"context add saving -b {logctl.bootstrap} --backup-store {tmp_path}")
    logctl("config set --topic @ -y " + " ".join(map("=".join, OWN.items())))
    logctl.write("abc")
    with pytest.raises(Crash):
        logctl(f"{line} -y", crash_after=4 if "delete" in line else 3)
    plan_id = logctl.plan_id
    assert logctl.settings() != OWN
    logctl(refusal(logctl, plan_id).split("`logctl ")[1].partition("`")[0] + " -y")
    assert (logctl.settings(), logctl.keys()) == (OWN, "abc")
    assert "temporary" not in logctl.run(f"audit undo {plan_id} -y").err


@pytest.mark.parametrize("option", ["", "--remove-members"])
def test_a_group_with_a_member_gets_the_reset_that_removes_the_member(logctl, option):
    logctl.write("abcd")
    logctl("group reset @ --topic @:0 --to-offset 3 -y")
    logctl(f"group reset @ --topic @:0 --shift-by -2 {option} -y")
    plan_id = logctl.plan_id
    settings = {"group.id": logctl.topic, "enable.auto.commit": False, "logger": SILENCE}
    with closing(Consumer({"bootstrap.servers": logctl.bootstrap, **settings})) as consumer:
        consumer.subscribe([logctl.topic])
        assert consumer.poll(30).offset() == 1
        error = refusal(logctl, plan_id)
        assert "has members" in error
        rows, _, reset = error.partition("run: ")[2].partition(" | logctl ")
        assert logctl.run(reset, stdin=shlex.split(rows)[-1].encode()).code == 0
        assert logctl.offsets()[0] == 3


def test_the_undo_of_a_growth_with_settings_restores_the_settings(logctl):
    logctl("config set --topic @ retention.ms=30d -y")
    logctl("topic alter @ --partitions 5 --config retention.ms=7d -y")
    assert "cannot undo" in logctl("audit undo last -y").err
    assert logctl("config get --topic @ retention.ms").out.split()[0] == "2592000000"
