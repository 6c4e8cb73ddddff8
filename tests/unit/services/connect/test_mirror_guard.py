"""A worker warns at its start while a mirror copies to its topics."""

from unittest.mock import MagicMock

import pytest

from logctl.common.errors import OperationFailed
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


def test_the_worker_starts_with_a_warning_before_the_failover(start):
    level, message = start(copies(False)).log.call_args.args
    assert level == "warning"
    assert "mirror back copies to logctl-connect-configs" in message
    assert "`logctl mirror failover back`" in message
    assert mirror_guard.local_copies.call_args.args[1] == ["logctl-connect-configs", "logctl-connect-offsets"]
    assert worker._WorkerJvm.return_value.run.called


def test_the_worker_starts_without_a_warning_after_the_failover(start):
    assert not start(copies(True)).log.called
    assert worker._WorkerJvm.return_value.run.called


def test_a_failed_check_only_warns(start):
    assert "cannot check" in start(OperationFailed("unreadable")).log.call_args.args[1]
