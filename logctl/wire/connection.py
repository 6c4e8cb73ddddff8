"""The client's side of a connection to a broker, without the socket: requests to bytes, and bytes to responses.

The administration suite (`client/connection/link.py`) and the connections between nodes (`engine/network/peers.py`) use
it.

Theory of operation
-------------------
`ClientConversation` numbers the requests and keeps those without a response in `pending`. Kafka answers in the order of
the requests, so a response must carry the correlation id of the first pending one.

    negotiate() -> parts          an ApiVersions request; called again while `negotiated` is false
    send(request) -> parts        in the newest version that both sides support
    room(), arrived(count)        where to receive the next bytes, and the responses that are complete then

Negotiation (KIP-35, KIP-511): a broker that does not support the version of ApiVersions answers UNSUPPORTED_VERSION in
version 0, newer brokers with the range that they support. The next `negotiate()` uses a version of that range.

A stream consists of frames: an int32 length and that many bytes. A length that is negative or above the limit ends the
connection; so do the first bytes of TLS, HTTP or SSH, which read as such lengths. Bytes after the end of a message are
ignored, as Apache Kafka does.

`NotOffered` concerns one request. After any other error the connection must be closed.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.common.errors import OperationFailed, Unsupported
from logctl.wire import errors
from logctl.wire.api import API, API_VERSIONS
from logctl.wire.frames import LENGTH, read_response_header, request_parts
from logctl.wire.other_protocols import not_kafka
from logctl.wire.primitives import Buffer, MalformedMessage
from logctl.wire.schema import Message, Versions

if TYPE_CHECKING:
    from logctl.wire.messages.api_versions import ApiVersionsResponse

RESPONSE_LIMIT_BYTES: Final = 128 << 20
"""No response of a Kafka broker is larger; a larger length is another protocol."""

PRODUCE: Final = 0
LIST_OFFSETS: Final = 2
METADATA: Final = 3
_CORRELATION_ID_BYTES: Final = 4


class NotOffered(Unsupported):
    """The broker does not serve an API, or no version of it that logctl supports. Some callers know another way."""


# Frames


class FrameRoom:
    """Cuts a byte stream into frames without copying them: `room()` is the memory for the next bytes, and `arrived`
    takes how many were received into it.

    Only the beginning of a frame whose end did not fit is ever moved. The memory is used again when no view of its
    frames exists any more: a bytearray with views cannot be resized.
    """

    _LEAST_BYTES: Final = 16 << 10
    _AT_ONCE_BYTES: Final = 4 << 20
    """What is reserved for a large frame before as much has been received, and the most that is kept between frames."""

    def __init__(self, limit_bytes: int, peer: str) -> None:
        self._limit = limit_bytes
        self._peer = peer
        self._memory = bytearray(self._LEAST_BYTES)
        self._begin = 0
        """The end of the frames that were returned."""
        self._end = 0

    def room(self) -> memoryview:
        """Never empty."""
        size = self._frame_bytes(self._begin)
        if self._begin:
            rest = bytes(memoryview(self._memory)[self._begin : self._end])
            if not self._is_free(size):
                self._memory = bytearray(self._reserved(size, len(rest)))
            self._begin, self._end = 0, len(rest)
            self._memory[: len(rest)] = rest
        elif size > len(self._memory) and (len(self._memory) < self._AT_ONCE_BYTES or self._end == len(self._memory)):
            larger = bytearray(self._reserved(size, self._end))
            memoryview(larger)[: self._end] = memoryview(self._memory)[: self._end]  # a bytearray would copy twice
            self._memory = larger
        return memoryview(self._memory)[self._end :]

    def _reserved(self, size: int, held: int) -> int:
        """How much memory to take for a frame of `size` bytes of which `held` are there: all once many are."""
        at_once = size if held >= self._AT_ONCE_BYTES else min(size, self._AT_ONCE_BYTES)
        return max(self._LEAST_BYTES, at_once)

    def _is_free(self, size: int) -> bool:
        """Whether the memory is large enough, not too large to be kept, and without views."""
        if not size <= len(self._memory) <= self._AT_ONCE_BYTES:
            return False
        try:
            self._memory.pop()
        except BufferError:
            return False
        self._memory.append(0)
        return True

    def arrived(self, count: int) -> list[memoryview]:
        """The frames that are complete after `count` more bytes, without their lengths. Raises Unreachable."""
        self._end += count
        view = memoryview(self._memory)
        frames = []
        while (end := self._begin + self._frame_bytes(self._begin)) <= self._end:
            frames.append(view[self._begin + 4 : end])
            self._begin = end
        return frames

    def _frame_bytes(self, position: int) -> int:
        """Size of the frame at `position`, its length field included; 8 while that field is incomplete."""
        if self._end - position < 4:
            return 8
        (length,) = LENGTH.unpack_from(self._memory, position)
        if not 0 <= length <= self._limit:
            start = bytes(memoryview(self._memory)[position : position + 4])
            raise not_kafka(self._peer, start)
        return 4 + int(length)


# Requests and responses


class PendingRequest(NamedTuple):
    """A request without a response yet. `context` is what the caller gave with it."""

    correlation_id: int
    version: int
    request: Message
    context: Any


class CorrelatedResponse(NamedTuple):
    """A response with the request it answers, the version of both, and the context of the request."""

    version: int
    request: Message
    response: Any
    context: Any


class ClientConversation:
    """Requests and responses of one connection; see the module's theory of operation. `software` is the name and
    version of this client, `peer` names the broker in messages."""

    def __init__(
        self,
        client_id: str,
        *,
        software: tuple[str, str],
        peer: str,
        limit_bytes: int = RESPONSE_LIMIT_BYTES,
    ) -> None:
        self.versions: dict[int, Versions] = {}
        """What the broker serves, by API key."""
        self.negotiated = False
        self.pending: deque[PendingRequest] = deque()
        self._client_id = client_id
        self._software = software
        self._peer = peer
        self._room = FrameRoom(limit_bytes, peer)
        self._last_id = 0
        self.api_versions_version = API[API_VERSIONS].versions.highest
        self._last_decoded: dict[tuple[int, bool], tuple[int, bytes, Any]] = {}
        """Version, frame and response, by whether all topics were asked for. Polled metadata seldom changes."""

    def negotiate(self) -> list[Any]:
        """Ask which APIs the broker serves, in the newest version that it may support."""
        name, version = self._software
        request = API[API_VERSIONS].request(client_software_name=name, client_software_version=version)
        return self.send(request, self.api_versions_version)

    def version_for(self, key: int, at_most: int | None = None) -> int:
        """The newest version of an API that both sides support. Raises NotOffered."""
        api = API[key]
        lowest, highest = self.versions.get(key, (0, -1))
        newest = min(highest, api.versions.highest, api.request.versions.highest)
        if at_most is not None:
            newest = min(newest, at_most)
        if newest < max(lowest, api.request.versions.lowest):
            raise NotOffered(f"{self._peer} does not offer {api.name} (key {key}) in a version that logctl supports")
        return newest

    def send(self, request: Message, version: int | None = None, context: Any = None) -> list[Any]:
        """The bytes of a request in parts, in the newest common version unless one is given. `records` are not copied.
        Raises NotOffered."""
        key = request.api_key
        if version is None:
            version = self.version_for(key)
        self._last_id = (self._last_id + 1) & 0x7FFFFFFF
        parts = request_parts(key, version, self._last_id, self._client_id, request)
        if expects_response(request):
            self.pending.append(PendingRequest(self._last_id, version, request, context))
        return parts

    def room(self) -> memoryview:
        """Where to receive the next bytes: see FrameRoom."""
        return self._room.room()

    def arrived(self, count: int) -> Iterator[CorrelatedResponse]:
        """The responses that are complete after `count` bytes were received into the room. Their records refer to the
        memory where they were received. Raises Unreachable or OperationFailed for what is no response."""
        for frame in self._room.arrived(count):
            yield self._response(frame)

    def _response(self, frame: memoryview) -> CorrelatedResponse:
        if len(frame) < 4:
            raise not_kafka(self._peer, LENGTH.pack(len(frame)))
        (number,) = LENGTH.unpack_from(frame, 0)
        if not self.pending or self.pending[0].correlation_id != number:
            raise OperationFailed(
                f"{self._peer} sent a response with the unexpected correlation id {number}",
                "the broker's response matches no request; check the broker's port, and any proxy in front of it",
            )
        _, version, request, context = self.pending[0]
        try:
            response = self._decoded(frame, request, version)
        except MalformedMessage as problem:
            unreadable = f"{self._peer} sent a response that cannot be read: {problem}"
            raise OperationFailed(f"{unreadable} ({API[request.api_key].name} version {version})") from None
        self.pending.popleft()
        if request.api_key == API_VERSIONS and not self.negotiated:
            self._learn_versions(response, version)
        return CorrelatedResponse(version, request, response, context)

    def _decoded(self, frame: memoryview, request: Message, version: int) -> Any:
        """The response in a frame. Metadata or offsets that are the same as last time are the same object: last stable
        offsets mostly equal the ends. The metadata of all topics is kept apart, so that a request for a few topics does
        not displace it."""
        if request.api_key not in (METADATA, LIST_OFFSETS):
            return decode_response(frame, request.api_key, version)
        body, is_whole = bytes(frame[_CORRELATION_ID_BYTES:]), getattr(request, "topics", ()) is None
        kind = request.api_key, is_whole
        if self._last_decoded.get(kind, ())[:2] != (version, body):
            response = _whole_metadata(body, version) if is_whole else decode_response(frame, request.api_key, version)
            self._last_decoded[kind] = version, body, response
        return self._last_decoded[kind][2]

    def _learn_versions(self, response: ApiVersionsResponse, asked_in: int) -> None:
        """Keep what is offered, or choose an older version for the next `negotiate()`."""
        offered = {entry.api_key: Versions(entry.min_version, entry.max_version) for entry in response.api_keys}
        if response.error_code == errors.UNSUPPORTED_VERSION and asked_in > 0:
            known = offered.get(API_VERSIONS, Versions(0, 0)).highest
            self.api_versions_version = max(0, min(known, asked_in - 1))
        elif response.error_code:
            info = errors.describe(response.error_code)
            raise OperationFailed(f"{self._peer} refused to negotiate API versions: {info.name}: {info.meaning}")
        else:
            self.versions = offered
            self.negotiated = True


def _whole_metadata(body: bytes, version: int) -> Any:
    """Return one decoded copy for all connections of the process, also if several threads decode at the same time: the
    metadata of all topics can take tens of megabytes."""
    copies = _decoded_copies(body, version)
    if not copies:
        copies.append(decode_response(memoryview(bytes(_CORRELATION_ID_BYTES) + body), METADATA, version))
        del copies[1:]
    return copies[0]


@lru_cache(maxsize=1)
def _decoded_copies(body: bytes, version: int) -> list[Any]:
    return []


def expects_response(request: Message) -> bool:
    """Every request is answered, except a Produce with acks=0."""
    return request.api_key != PRODUCE or getattr(request, "acks", -1) != 0


def decode_response(frame: Buffer, key: int, version: int) -> Any:
    """The response in a frame. An ApiVersions response with UNSUPPORTED_VERSION has version 0, whatever was asked."""
    _, position = read_response_header(frame, key, version)
    if key == API_VERSIONS and bytes(frame[position : position + 2]) == _UNSUPPORTED_VERSION:
        version = 0
    return API[key].response.decode(frame, version, position)[0]


_UNSUPPORTED_VERSION: Final = errors.UNSUPPORTED_VERSION.to_bytes(2, "big")
