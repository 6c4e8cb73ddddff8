"""The state that `logdir list` shows."""

from types import SimpleNamespace

from logctl.admin.topics.logdir_listing import LISTED, log_dir_row
from logctl.admin.topics.slow_disks import read_disk_states
from logctl.client.admin import storage
from logctl.wire.messages.describe_damage import DescribeDamageResponse, FaultyLogDir


def test_a_directory_that_refuses_records_is_full(monkeypatch):
    answer = DescribeDamageResponse(log_dirs=[FaultyLogDir("/a", False, "the volume is full", "", is_full=True)])
    monkeypatch.setattr(storage, "describe_damage", lambda *_: SimpleNamespace(answers={1: answer}))
    disks = read_disk_states(SimpleNamespace(offers=lambda api: True, address=str), [1], None)
    usual = {"total_bytes": 9, "usable_bytes": 0, "size_bytes": 9, "replicas": (), "cordoned": False, "failure": None}
    rows = [log_dir_row(SimpleNamespace(broker=1, path=path, **usual), disks) for path in ("/a", "/b")]
    state = next(column for column in LISTED.columns if column.title == "STATE")
    assert [(state.cell(row), row["full"], row["error"]) for row in rows] == [("full", True, ""), ("ok", False, "")]
