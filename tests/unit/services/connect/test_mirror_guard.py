"""A worker does not start while a mirror copies to its topics."""

from unittest.mock import MagicMock

import pytest

from logctl.common.errors import DeadlineExceeded, Declined
from logctl.services.connect.server import mirror_guard, worker
from logctl.services.mirror.model.local_copies import LocalCopies


@pytest.fixture
def start(monkeypatch, tmp_path):
    """Gives a function that starts a worker, with the given answers of `local_copies`."""
    monkeypatch.setattr(worker, "_WorkerJvm", MagicMock())
    monkeypatch.setattr(mirror_guard, "Cluster", MagicMock())

    def call(*answers):
        service = MagicMock(folder=tmp_path, has_metrics=False)
        service.stopping.is_set.side_effect = lambda: worker._WorkerJvm.return_value.run.called
        monkeypatch.setattr(mirror_guard, "local_copies", MagicMock(side_effect=answers))
        worker.run_worker(service, worker.WorkerSetup({}, "", {}, (), tmp_path, "1g", "warn"))
        return service

    return call


def copies(is_failed_over):
    return [LocalCopies("back", MagicMock(is_failed_over=is_failed_over), {"logctl-connect-configs": None})]


def test_the_worker_is_refused_before_the_failover_also_if_the_first_check_gets_no_answer(start):
    with pytest.raises(Declined):
        start(DeadlineExceeded("no answer"), copies(False))
    assert mirror_guard.local_copies.call_args.args[1] == ["logctl-connect-configs", "logctl-connect-offsets"]
    assert not worker._WorkerJvm.return_value.run.called


def test_the_worker_starts_after_the_failover(start):
    start(copies(True))
    assert worker._WorkerJvm.return_value.run.called
