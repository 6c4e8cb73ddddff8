"""Which instances count as running, and how recent the source's end of a partition is."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.services.mirror.admin import partition_progress
from logctl.services.mirror.server.copier import UNKNOWN_OFFSET, Copier


def test_an_instance_runs_unless_its_status_is_stale_or_its_process_has_died(monkeypatch, tmp_path):
    (tmp_path / partition_progress.INSTANCE_FILE).write_text("dead", encoding="utf-8")
    services = [SimpleNamespace(name="dr", kind="mirror", state="died")]
    fix_results(monkeypatch, partition_progress, all_services=services, service_folder=tmp_path)
    instances = {
        name: SimpleNamespace(instance=name, is_running=lambda _, name=name: name != "stale")
        for name in ("alive", "stale", "dead")
    }
    assert partition_progress.running_statuses(SimpleNamespace(instances=instances)) == [instances["alive"]]


@pytest.mark.parametrize(
    ("is_reading", "read_offset", "seen_ms"), [(True, 5, 900), (False, 5, 100), (True, UNKNOWN_OFFSET, 100)]
)
def test_a_poll_confirms_the_end_only_of_a_partition_that_is_being_read(is_reading, read_offset, seen_ms):
    part = SimpleNamespace(is_reading=is_reading, read_offset=read_offset, source_seen_ms=100)
    assert Copier._seen_ms(SimpleNamespace(_polled_ms=900), part) == seen_ms
