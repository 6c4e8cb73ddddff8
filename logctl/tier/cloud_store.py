"""An object store in a bucket of S3, Google Cloud Storage or Azure. Requests run in obstore, without the GIL.

No timeout spans a whole upload or download. The timeout of an upload applies to each of its parts. It grows after it
has expired, so that a segment gets through a slow line, but not while the store answers no request at all.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from typing import Any, Final

import obstore

from logctl.common.errors import UsageError
from logctl.tier.cloud_clients import Bucket, BucketClients
from logctl.tier.cloud_faults import CloudFailure
from logctl.tier.store import ObjectMissing, StoredObject, StoreFault
from logctl.tier.store_url import StoreUrl

PART_BYTES: Final = 5 << 20
"""The minimum of S3. A segment of 2 GiB has 410 parts, of at most 10,000."""
TIMEOUT_S = 15.0
_PARTS_IN_FLIGHT: Final = 3
_SMALL_BYTES: Final = 64 << 10
_UPLOAD_TIMEOUT_FACTORS: Final = (4, 16, 64, 256)
_RANGE_NOT_SATISFIABLE: Final = 416
_NO_OBJECT: Final = ("NoSuchKey", "BlobNotFound")


class _RangeAfterEnd(Exception):
    """The object ends before the first byte of the range."""


class CloudStore:
    def __init__(self, url: StoreUrl, settings: Mapping[str, str]) -> None:
        """Raises UsageError."""
        self.url = url.place
        self._url, self._settings = url, dict(settings)
        self._clients = BucketClients(url, settings)
        self._upload_timeouts = 0

    def put(self, key: str, parts: Iterable[bytes], size_bytes: int) -> None:
        if size_bytes > PART_BYTES:
            self._put_in_parts(key, parts)
            return
        data = b"".join(parts)
        with self._request("an upload", is_long=len(data) > _SMALL_BYTES) as client:
            obstore.put(client, key, data, use_multipart=False)

    def _put_in_parts(self, key: str, parts: Iterable[bytes]) -> None:
        raised: list[BaseException] = []

        def pieces() -> Iterator[memoryview]:
            try:
                for part in parts:
                    for start in range(0, len(part), PART_BYTES):
                        yield memoryview(part)[start : start + PART_BYTES]
            except GeneratorExit:
                raise
            except BaseException as error:
                raised.append(error)
                raise

        try:
            with self._request("an upload", is_long=True) as client:  # obstore aborts the upload after an error
                obstore.put(client, key, pieces(), chunk_size=PART_BYTES, max_concurrency=_PARTS_IN_FLIGHT)
        except StoreFault:
            if raised:
                raise raised[0] from None
            raise

    def get(self, key: str, position: int = 0, length: int | None = None) -> bytes | memoryview:
        if length == 0:
            self.size(key)
            return b""
        span = {"offset": position} if length is None else (position, position + length)
        options: Any = {"range": span} if position or length else {}
        with suppress(_RangeAfterEnd), self._request("a read", key) as client:
            return memoryview(obstore.get(client, key, options=options).bytes())
        return b""

    def size(self, key: str) -> int:
        with self._request("a read", key) as client:
            return obstore.head(client, key)["size"]

    def delete(self, keys: Sequence[str]) -> None:
        if self._url.scheme != "s3":  # the other services report a missing object, which would end a batch
            for key in keys:
                with suppress(ObjectMissing), self._request("a deletion", key) as client:
                    obstore.delete(client, key)
        elif keys:
            with self._request("a deletion") as client:
                obstore.delete(client, list(keys))

    def folders(self, folder: str = "") -> list[str]:
        with self._request("a listing") as client:
            found = obstore.list_with_delimiter(client, folder or None)["common_prefixes"]
        return sorted(path.rpartition("/")[2] for path in found)

    def objects(self, folder: str) -> Iterator[StoredObject]:
        with self._request("a listing") as client:
            for page in obstore.list(client, folder or None, chunk_size=1000):
                for one in page:
                    yield StoredObject(one["path"], one["size"], int(one["last_modified"].timestamp() * 1000))

    @contextmanager
    def _request(self, action: str, key: str | None = None, *, is_long: bool = False) -> Iterator[Bucket]:
        """Turns obstore's errors into StoreFault. `key`: the object that may be missing. `is_long`: a large upload."""
        clients, level, begun_s = self._clients, self._upload_timeouts, time.monotonic()
        try:
            yield clients.client(TIMEOUT_S * (_UPLOAD_TIMEOUT_FACTORS[level] if is_long else 1))
        except StoreFault:
            raise
        except Exception as error:  # obstore also raises OSError and ValueError
            failure = CloudFailure.of(error)
            if key is not None and failure.status == _RANGE_NOT_SATISFIABLE:
                raise _RangeAfterEnd from None
            if key is not None and failure.status == 404 and self._is_missing(key, failure):
                raise ObjectMissing(self.url, key) from None
            if is_long and failure.is_timeout and self._answers():
                self._upload_timeouts = min(level + 1, len(_UPLOAD_TIMEOUT_FACTORS) - 1)
            if failure.is_refusal:
                with suppress(UsageError):  # the credentials may have been replaced at their source
                    self._clients = BucketClients(self._url, self._settings)
            where = f"{self.url} at {clients.endpoint}" if clients.endpoint else self.url
            fault = failure.fault(where, action, clients.secrets)
            fault.is_transient = failure.is_transient
            raise fault from None
        if is_long and time.monotonic() - begun_s < TIMEOUT_S:
            self._upload_timeouts = 0

    def _answers(self) -> bool:
        """Whether a small request gets a response, of any status."""
        try:
            obstore.head(self._clients.client(TIMEOUT_S), "probe")
        except Exception as error:
            return bool(CloudFailure.of(error).status)
        return True

    def _is_missing(self, key: str, failure: CloudFailure) -> bool:
        """Whether a 404 is about the object. One without a code, as for HEAD, may be about the bucket or come from a
        proxy; then a listing fails too, and raises StoreFault."""
        if failure.code:
            return failure.code in _NO_OBJECT
        self.folders(key)
        return True
