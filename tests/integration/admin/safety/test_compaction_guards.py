"""A cancelled trigger restores every topic, and a preview names the groups that can miss tombstones."""

import pytest

from logctl.admin.compaction import cleaner_settings
from logctl.client.routing import Cluster

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]


def test_a_cancelled_trigger_gives_each_topic_its_own_settings(logctl, new_operator, monkeypatch):
    def cancel(*arguments):
        arguments[-1].cancel()
        cancelled.append(True)
        return ()

    def change_in_time(session, *arguments):
        """Fail under a cancelled deadline, which a quick broker can otherwise meet by chance."""
        assert not session.deadline.cancelled
        return change_settings(session, *arguments)

    offers, other, cancelled = Cluster.offers, new_operator(), []
    change_settings = cleaner_settings.change_settings
    monkeypatch.setattr(cleaner_settings, "change_settings", change_in_time)
    monkeypatch.setattr(Cluster, "offers", lambda cluster, api: api != "CompactPartitions" and offers(cluster, api))
    monkeypatch.setattr(cleaner_settings, "_wait_for_cleaner", cancel)
    logctl("config set --topic @ cleanup.policy=compact -y")
    other("config set --topic @ cleanup.policy=compact segment.ms=1d -y")
    before = logctl.settings(), other.settings()
    logctl.run(f"compact trigger {logctl.topic} {other.topic} -y")
    assert cancelled
    assert (logctl.settings(), other.settings()) == before


def test_only_a_group_within_the_old_records_of_any_partition_can_miss_tombstones(logctl):
    logctl.write("abc")
    logctl("config set --topic @ cleanup.policy=compact delete.retention.ms=30min -y")
    logctl("group reset @-behind --topic @:1 --to-latest -y")
    for group, offset in (("new", 0), ("behind", 2), ("done", 3)):
        logctl(f"group reset @-{group} --topic @:0 --to-offset {offset} -y")
    for line in ("compact trigger @", "config set --topic @ delete.retention.ms=0"):
        assert logctl.consequences(line)["tombstones-missed"]["fields"]["groups"] == [f"{logctl.topic}-behind"]
    assert "compaction-removes" in logctl.consequences("compact trigger @")


def test_adding_compaction_says_nothing_about_the_unchanged_retention(logctl):
    logctl.write("ab")
    preview = logctl("config append --topic @ cleanup.policy=compact --dry-run")
    assert "the new retention" not in preview.out + preview.err
    logctl("config set --topic @ cleanup.policy=compact -y")
    preview = logctl("config append --topic @ cleanup.policy=delete --dry-run")
    assert "the new retention" in preview.out + preview.err
