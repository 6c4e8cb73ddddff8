"""A backup's requests to a bucket that is busy, refuses them, or is down."""

import threading

import pytest
from support.fakes.scripted_bucket import error, scripted_bucket
from support.ports import free_port

from logctl.client.deadline import Deadline
from logctl.common.errors import Cancelled
from logctl.services.backup.admin.retries import RetryingStore, parallel_requests
from logctl.tier import names
from logctl.tier.location import open_store
from logctl.tier.store import StoreFault

KEYS = {names.S3_KEY_ID: "id", names.S3_SECRET_KEY: "secret"}
BUSY = error(503, "SlowDown")


@pytest.fixture(autouse=True)
def _no_proxy(monkeypatch):
    monkeypatch.setenv("NO_PROXY", "127.0.0.1")


def retrying(url, note, timeout_s=3600, deadline=None):
    return RetryingStore(open_store(url, KEYS), timeout_s, deadline or Deadline(timeout_s), note)


@pytest.mark.parametrize("response", [BUSY, error(400, "RequestTimeout")])
def test_a_whole_upload_is_repeated_with_a_note(response):
    notes = []
    with scripted_bucket(lambda request: None if notes else response) as bucket:
        retrying(bucket.url, notes.append).put("key", iter([b"ab", b"c"]), 3)
    assert (len(notes), {request.size_bytes for request in bucket.requests}) == (1, {3})


@pytest.mark.parametrize("response", [error(403, "AccessDenied"), error(404, "NoSuchBucket"), error(404, "NoSuchKey")])
def test_a_permanent_error_is_not_retried(response):
    with scripted_bucket(lambda request: response) as bucket, pytest.raises(StoreFault):
        retrying(bucket.url, pytest.fail).get("key")
    assert len(bucket.requests) == 1


def test_the_timeout_ends_the_retries():
    with pytest.raises(StoreFault, match="refused; no retry succeeded"):
        retrying(f"s3://bucket?endpoint=http://127.0.0.1:{free_port()}", print, 0.01).objects("points")


def test_a_cancellation_ends_the_retries():
    deadline = Deadline(3600)
    with scripted_bucket(lambda request: BUSY) as bucket, pytest.raises(Cancelled):
        retrying(bucket.url, lambda note: deadline.cancel(), deadline=deadline).get("key")


def test_ctrl_c_ends_the_retries_of_other_threads():
    noted, cancelled = threading.Event(), threading.Event()

    def keys():
        yield "key"
        assert noted.wait(60)
        raise KeyboardInterrupt

    def read(key):
        with pytest.raises(Cancelled):
            retrying(bucket.url, lambda note: noted.set(), 60).get(key)
        cancelled.set()

    with scripted_bucket(lambda request: BUSY) as bucket:
        with pytest.raises(KeyboardInterrupt):
            list(parallel_requests(read, keys(), 2))
        assert cancelled.wait(60)
