"""disk-nearly-full, where only broker 4 has a full disk."""

import os
import shutil
import subprocess
from contextlib import ExitStack

import pytest
from support.untidy.contents import DAY_MS, contents_kept
from support.waiting import wait_until

pytestmark = pytest.mark.judges("disk-nearly-full")
SMALL_SEGMENTS = {"segment.bytes": 1 << 20, "file.delete.delay.ms": 0}
ALWAYS_FULL = 0.000001


@pytest.fixture
def mount():
    def mount_volume(folder, size):
        folder.mkdir()
        if subprocess.call(["mount", "-t", "tmpfs", "-o", f"size={size},mode=700", "tmpfs", folder]):
            pytest.skip("mounting a volume needs root")
        cleanup.callback(subprocess.call, ["umount", "--lazy", folder])
        return folder

    with ExitStack() as cleanup:
        yield mount_volume


def used_share(volume):
    usage = shutil.disk_usage(volume)
    return usage.used / usage.total


def fill(volume, share):
    """Grow a file inside a replica's folder until the volume is that full."""
    with (volume / "clicks-0" / "ballast").open("ab") as ballast:
        ballast.write(bytes(int((share - used_share(volume)) * shutil.disk_usage(volume).total)))


def test_a_topic_that_cannot_help_loses_nothing(untidy):
    with contents_kept(untidy):
        refused = untidy.play("disk-nearly-full", topic="prices", full=ALWAYS_FULL, patience="1s", code=1)
        assert "compact-now -p compacted=prices" in " ".join(refused.err.split())
        refused = untidy.play("disk-nearly-full", topic="scratch", full=ALWAYS_FULL, patience="1s", code=1)
        assert "has no records older" in refused.err
        untidy.play("disk-nearly-full", topic="orders", full=1)


def test_the_full_disk_gets_room(mount, new_untidy, tmp_path):
    mount(tmp_path / "untidy", "2g")
    cluster = new_untidy()
    volume = mount(cluster.data / "node-4", "200m")
    cluster.add_broker()
    cluster.create_topic("clicks", [(4, 2)], SMALL_SEGMENTS)
    cluster.create_topic("films", [(4, 2)], SMALL_SEGMENTS | {"remote.storage.enable": "true"})
    for topic, count in (("clicks", 30), ("films", 20)):
        cluster.write(topic, [(0, f"old-{n}", os.urandom(600_000)) for n in range(count)], 2 * DAY_MS)
        cluster.write(topic, [(0, "new", "new")])
    cluster.commit("late", "clicks", {0: 5})
    settings = cluster.topic_settings("clicks")
    fill(volume, 0.88)

    with contents_kept(cluster), contents_kept(cluster, ["films"]), cluster.live_clients():
        refusal = " ".join(cluster.play("disk-nearly-full", topic="orders", code=1).err.split())
        assert "broker 4: clicks (17.2 MiB), films (11.4 MiB)" in refusal

        done = cluster.play("disk-nearly-full", topic="clicks")
        assert ("broker 4 is 88% full" in done.out, "late" in done.err) == (True, True)
        assert used_share(volume) < 0.85
        cluster.play("disk-nearly-full", topic="clicks")
        assert list(cluster.records("clicks").values()) == [(b"new", b"new")]
        assert cluster.topic_settings("clicks") == settings

        wait_until(lambda: len([*volume.glob("clicks-0/*.log*")]) == 1, "the deletion of the old segments")
        fill(volume, 0.88)
        cluster.play("disk-nearly-full", topic="films")
        assert used_share(volume) < 0.85
        assert cluster.topic_settings("films")["local.retention.ms"] == str(DAY_MS)

    cluster.stop(3)
    cluster.await_fenced(3)
    cluster.play("disk-nearly-full", topic="clicks")
