"""The records of a streams group have the bytes that Apache Kafka writes for the same heartbeats."""

from __future__ import annotations

from support.fakes.streams_groups import StreamsStage, heartbeat_request, subtopology

from logctl.engine.broker.coordinators.result import RequestContext
from logctl.engine.broker.groups.streams.heartbeat import StreamsRules
from logctl.wire.messages.streams_group_heartbeat import Endpoint, KeyValue, TopicInfo, Topology

FROM_APACHE = """
19 0000000005746573740b2f3132372e302e302e310000ea60000000000a70726f636573732d61010a612e6578616d706c650001000305726
   1636b027200057a6f6e65027a0000
23 00000000000002023002067265632d740102067265632d63000000000001020f636c65616e75702e706f6c69637908636f6d70616374000
   00101020200000101000000
17 000000000002?02000400000000013a03156e756d2e7374616e6462792e7265706c696361730231001b7261636b2e61776172652e617373
   69676e6d656e742e74616773057a6f6e6500
21 000002023003000000000000000100010100
20 000000000002010008?
22 0000000000020000000001020230030000000000000001010009030000000200000002010101010100
19 00000269027205746573740b2f3132372e302e302e310000ea60000000000a70726f636573732d62ff0100
17 000000000003?02000400000000013a03156e756d2e7374616e6462792e7265706c696361730231001b7261636b2e61776172652e617373
   69676e6d656e742e74616773057a6f6e6500
21 00000202300200000000000202300200000001000100
21 00000202300200000001000202300200000000000100
20 000000000003010008?
22 0000000000030000000003010202300200000000000101010100
22 000000000002000000020202023002000000000100050200000002020230020000000100010202300200000001010005020000000201010
   0
"""
"""The type and the value of each record, from Apache Kafka 4.4.0. `?` stands for the metadata hash or the time."""


def test_two_members_join_and_the_first_is_asked_to_revoke_a_task():
    stage = StreamsStage({"rec-t": 2, "rec-c": 2})
    stage.configs |= {"streams.num.standby.replicas": "1", "streams.rack.aware.assignment.tags": "zone"}
    changelog = TopicInfo("rec-c", 0, 1, [KeyValue("cleanup.policy", "compact")])
    topology = Topology(0, [subtopology("0", ["rec-t"], stores=[changelog], joined=True)])
    join = {"topology": topology, "rebalance_timeout_ms": 60_000}
    metadata = {
        "user_endpoint": Endpoint("a.example", 1),
        "client_tags": [KeyValue("zone", "z"), KeyValue("rack", "r")],
    }
    for request in (
        heartbeat_request("a", process_id="process-a", **join, **metadata),
        heartbeat_request("b", process_id="process-b", instance_id="i", rack_id="r", **join),
        heartbeat_request("a", 2),
    ):
        stage.do(stage.shard.rules(StreamsRules).heartbeat, RequestContext("test", "/127.0.0.1", 1), request)
    written = "".join(f"{int.from_bytes(key[:2])} {value.hex()}\n" for key, value in stage.log)
    for number in (stage.group.metadata_hash, stage.now_ms):
        written = written.replace(number.to_bytes(8, signed=True).hex(), "?")
    assert written.splitlines() == FROM_APACHE.replace("\n   ", "").strip().splitlines()
