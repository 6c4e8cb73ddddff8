"""A worker does not start while a mirror copies to its topics."""

from contextlib import nullcontext
from unittest.mock import MagicMock

import pytest

from logctl.cli.local import folder_services
from logctl.cli.service import background
from logctl.common.errors import Declined, OperationFailed
from logctl.services.connect.server import mirror_guard, worker
from logctl.services.mirror.model.local_copies import LocalCopies


@pytest.fixture
def start(monkeypatch, tmp_path):
    """Gives a function that starts a worker, with the given answer of `local_copies`."""
    monkeypatch.setattr(worker, "_WorkerJvm", MagicMock())
    monkeypatch.setattr(mirror_guard, "Cluster", MagicMock())

    def call(answer):
        service = MagicMock(folder=tmp_path, has_metrics=False)
        service.stopping.is_set.side_effect = lambda: worker._WorkerJvm.return_value.run.called
        monkeypatch.setattr(mirror_guard, "local_copies", MagicMock(side_effect=[answer]))
        worker.run_worker(service, worker.WorkerSetup({}, "", {}, (), tmp_path, "1g", "warn"))
        return service

    return call


def copies(is_failed_over):
    return [LocalCopies("back", MagicMock(is_failed_over=is_failed_over), {"logctl-connect-configs": None})]


def test_the_worker_is_refused_before_the_failover(start):
    with pytest.raises(Declined, match="mirror back copies to logctl-connect-configs") as raised:
        start(copies(False))
    assert "`logctl mirror failover back`" in raised.value.hint
    assert mirror_guard.local_copies.call_args.args[1] == ["logctl-connect-configs", "logctl-connect-offsets"]
    assert not worker._WorkerJvm.return_value.run.called


def test_the_worker_starts_after_the_failover(start):
    start(copies(True))
    assert worker._WorkerJvm.return_value.run.called


def test_a_failed_check_only_warns(start):
    assert "cannot check" in start(OperationFailed("unreadable")).log.call_args.args[1]


def test_up_goes_on_without_a_refused_worker(monkeypatch, tmp_path):
    waits, warnings = {"connect": MagicMock(side_effect=Declined("mirror back copies")), "sql": MagicMock()}, []
    monkeypatch.setattr(background, "starting_service", lambda words, data: nullcontext(waits[words[0]]))
    monkeypatch.setattr(folder_services, "_cluster_options", lambda *_, **__: [])
    monkeypatch.setattr(folder_services, "warn", warnings.append)
    folder_services._start_services(tmp_path, {"connect": 0, "sql": 0}, 1.0, False)
    assert waits["sql"].called
    assert "mirror back copies" in warnings[0]
    monkeypatch.setenv("LOGCTL_READ_ONLY", "1")  # this refusal still fails the command
    monkeypatch.setattr(folder_services, "_record_failed_start", MagicMock())
    with pytest.raises(Declined):
        folder_services._start_services(tmp_path, {"connect": 0}, 1.0, False)
