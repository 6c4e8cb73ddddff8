"""The client's side of a connection: requests are handed to a small broker, and its answers come back in pieces."""

from __future__ import annotations

import struct
from typing import Any

import pytest
from support.fakes.scripted import response_frame

from logctl.common.errors import LogctlError, OperationFailed, Unreachable
from logctl.wire import errors
from logctl.wire.api import API, API_VERSIONS, Api
from logctl.wire.connection import ClientConversation, CorrelatedResponse, NotOffered
from logctl.wire.frames import RequestHeader, read_request_header
from logctl.wire.messages.api_versions import ApiVersion, ApiVersionsRequest, ApiVersionsResponse
from logctl.wire.messages.fetch import FetchRequest
from logctl.wire.messages.heartbeat import HeartbeatRequest, HeartbeatResponse
from logctl.wire.messages.metadata import MetadataRequest, MetadataResponse
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.schema import Message, Versions

SERVED = {18: Versions(0, 5), 3: Versions(0, 12), 12: Versions(0, 4), 0: Versions(0, 13)}


def conversation(client_id: str = "test") -> ClientConversation:
    return ClientConversation(client_id, software=("logctl", "0.1"), peer="kafka.example:9092")


def received(parts: list[Any]) -> tuple[RequestHeader, Any]:
    """A request as the broker reads it."""
    frame = b"".join(parts)
    assert struct.unpack_from(">i", frame) == (len(frame) - 4,)
    header, position = read_request_header(frame, 4)
    body, end = API[header.api_key].request.decode(frame, header.version, position)
    assert end == len(frame)
    return header, body


def answer_to(header: RequestHeader, response: Message, version: int | None = None) -> bytes:
    version = header.version if version is None else version
    return response_frame(header.api_key, version, header.correlation_id, response)


def put(client: ClientConversation, data: bytes, piece: int = 1 << 16) -> list[CorrelatedResponse]:
    """The responses that are complete after `data`, received in pieces."""
    found = []
    for start in range(0, len(data), piece):
        part = data[start : start + piece]
        room = client.room()
        room[: len(part)] = part
        room.release()
        found += client.arrived(len(part))
    return found


def offer_of(served: dict[int, Versions]) -> ApiVersionsResponse:
    return ApiVersionsResponse(api_keys=[ApiVersion(key, low, high) for key, (low, high) in served.items()])


def refusal_of(supported: dict[int, Versions]) -> ApiVersionsResponse:
    offer = offer_of(supported)
    offer.error_code = errors.UNSUPPORTED_VERSION
    return offer


def negotiated(served: dict[int, Versions] = SERVED) -> ClientConversation:
    client = conversation()
    header, _ = received(client.negotiate())
    put(client, answer_to(header, offer_of(served)))
    assert client.negotiated
    return client


# -- versions --------------------------------------------------------------------------------------------------------


def test_a_client_asks_what_is_served_and_then_uses_the_newest_common_version() -> None:
    client = conversation("me")
    header, body = received(client.negotiate())
    assert (header.client_id, header.version) == ("me", 5)
    assert body == ApiVersionsRequest(client_software_name="logctl", client_software_version="0.1")
    [answer] = put(client, answer_to(header, offer_of(SERVED)))
    assert answer.request == body
    assert client.versions == SERVED

    header, _ = received(client.send(MetadataRequest(topics=None)))
    assert header.version == 12  # the broker's limit; ours is 13
    [answer] = put(client, answer_to(header, MetadataResponse(cluster_id="c")))
    assert answer.response.cluster_id == "c"
    assert not client.pending


@pytest.mark.parametrize(("supported", "next_version"), [({18: Versions(0, 2)}, 2), ({}, 0), ({18: Versions(0, 9)}, 4)])
def test_a_broker_that_refuses_the_version_of_api_versions_is_asked_in_another(
    supported: dict[int, Versions], next_version: int
) -> None:
    client = conversation()
    header, _ = received(client.negotiate())
    [answer] = put(client, answer_to(header, refusal_of(supported), version=0))
    assert answer.response.error_code == errors.UNSUPPORTED_VERSION
    assert not client.negotiated

    header, _ = received(client.negotiate())
    assert header.version == next_version
    put(client, answer_to(header, offer_of({12: Versions(0, 1)})))
    assert client.negotiated
    assert client.version_for(12) == 1


def test_a_broker_that_refuses_every_version_or_has_another_error_ends_the_connection() -> None:
    client = conversation()
    header, _ = received(client.negotiate())
    put(client, answer_to(header, refusal_of({}), version=0))
    header, _ = received(client.negotiate())
    with pytest.raises(OperationFailed, match="refused to negotiate API versions: UNSUPPORTED_VERSION"):
        put(client, answer_to(header, refusal_of({}), version=0))

    client = conversation()
    header, _ = received(client.negotiate())
    with pytest.raises(OperationFailed, match="refused to negotiate API versions: INVALID_REQUEST"):
        put(client, answer_to(header, ApiVersionsResponse(error_code=errors.INVALID_REQUEST)))


def test_unchanged_metadata_of_all_topics_is_decoded_once_across_a_request_for_no_topic() -> None:
    client, responses = negotiated(SERVED), []
    for topics, cluster_id in ((None, "a"), ([], "b"), (None, "a"), (None, "c")):
        header, _ = received(client.send(MetadataRequest(topics=topics)))
        responses += [
            answer.response for answer in put(client, answer_to(header, MetadataResponse(cluster_id=cluster_id)))
        ]
    assert responses[2] is responses[0]
    assert [response.cluster_id for response in responses] == ["a", "b", "a", "c"]


def test_an_api_that_is_not_served_or_only_in_other_versions_is_named() -> None:
    client = negotiated({18: Versions(0, 5), 1: Versions(0, 3)})
    with pytest.raises(NotOffered, match=r"does not offer Metadata \(key 3\)"):
        client.send(MetadataRequest())
    with pytest.raises(NotOffered, match=r"does not offer Fetch \(key 1\) in a version that logctl supports"):
        client.send(FetchRequest())
    assert not client.pending


def test_a_version_that_is_only_advertised_is_not_used() -> None:
    """Produce is advertised from 0, but 0 to 2 do not exist any more."""
    client = negotiated({18: Versions(0, 5), 0: Versions(0, 2)})
    with pytest.raises(NotOffered):
        client.version_for(0)


def test_every_other_api_can_be_asked_and_answered_in_its_newest_version() -> None:
    client = negotiated({key: api.versions for key, api in API.items()})
    for api in (api for api in API.values() if api.key != API_VERSIONS):
        header, _ = received(client.send(request_of(api)))
        assert header.version == api.versions.highest, api.name
        [answer] = put(client, answer_to(header, api.response()))
        assert answer.response == api.response(), api.name


def request_of(api: Api) -> Message:
    return ProduceRequest(acks=-1) if api.key == 0 else api.request()


# -- requests and responses ------------------------------------------------------------------------------------------


@pytest.mark.parametrize("piece", [1, 7, 1000])
def test_responses_come_in_the_order_of_the_requests_however_the_stream_is_cut(piece: int) -> None:
    client = negotiated()
    stream = b""
    for name in ("a", "b", "c"):
        header, _ = received(client.send(HeartbeatRequest(group_id=name), context=name.upper()))
        stream += answer_to(header, HeartbeatResponse(error_code=ord(name)))
    assert [request.context for request in client.pending] == ["A", "B", "C"]
    answers = put(client, stream, piece)
    assert [(answer.context, chr(answer.response.error_code)) for answer in answers] == [
        ("A", "a"),
        ("B", "b"),
        ("C", "c"),
    ]


def test_records_are_sent_without_a_copy() -> None:
    records = bytearray(b"records")
    data = TopicProduceData(name="t", partition_data=[PartitionProduceData(index=0, records=records)])
    parts = negotiated().send(ProduceRequest(acks=-1, topic_data=[data]))
    assert any(part is records for part in parts)


def test_a_produce_without_acknowledgement_awaits_no_response() -> None:
    client = negotiated()
    client.send(ProduceRequest(acks=0))
    header, _ = received(client.send(HeartbeatRequest()))
    [answer] = put(client, answer_to(header, HeartbeatResponse(error_code=27)))
    assert answer.response.error_code == 27


@pytest.mark.parametrize("pending", [False, True])
def test_a_response_to_another_request_ends_the_connection(pending: bool) -> None:
    client = negotiated()
    if pending:
        client.send(HeartbeatRequest())
    with pytest.raises(OperationFailed, match="sent a response with the unexpected correlation id 77"):
        put(client, struct.pack(">ii", 4, 77))


@pytest.mark.parametrize("broken", [b"\0\0\0\2", b"\0\0\0\2\0\0\0"])
def test_a_response_that_is_cut_short_cannot_be_read_and_leaves_its_request_pending(broken: bytes) -> None:
    client = negotiated()
    client.send(HeartbeatRequest(), context="mine")
    with pytest.raises(OperationFailed, match=r"kafka\.example:9092 sent a response that cannot be read"):
        put(client, struct.pack(">i", len(broken)) + broken)
    assert [request.context for request in client.pending] == ["mine"]


def test_bytes_behind_a_response_are_ignored_as_apache_does() -> None:
    client = negotiated()
    client.send(HeartbeatRequest())
    body = struct.pack(">i", 2) + b"\0" + HeartbeatResponse(error_code=27).encode(4) + b"more"
    [answer] = put(client, struct.pack(">i", len(body)) + body)
    assert answer.response.error_code == 27


# -- other protocols -------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("data", "sentence"),
    [
        (b"\x15\x03\x01\x00\x02\x02\x0a", "speaks TLS, but logctl connected in plaintext"),
        (b"\x16\x03\x01\x02\x00\x01", "speaks TLS"),
        (b"HTTP/1.1 400 Bad Request\r\n", "speaks HTTP, not the Kafka protocol"),
        (b"SSH-2.0-OpenSSH_9.2\r\n", "speaks SSH"),
        (b"\xff\xff\xff\xff", "does not speak the Kafka protocol"),
        (b"\x7f\xff\xff\xff", "does not speak the Kafka protocol"),
        (b"\0\0\0\0", "does not speak the Kafka protocol"),
        (b"\0\0\0\2\0\0", "does not speak the Kafka protocol"),
    ],
)
def test_another_protocol_is_recognised(data: bytes, sentence: str) -> None:
    client = conversation()
    client.negotiate()
    with pytest.raises(LogctlError, match=sentence) as seen:
        put(client, data)
    assert isinstance(seen.value, Unreachable)
    assert seen.value.message.startswith("kafka.example:9092: ")
    assert seen.value.hint
