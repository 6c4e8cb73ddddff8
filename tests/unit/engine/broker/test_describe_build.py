"""DescribeBuild: a node's own build and times, and the request that a broker passes on to a voter."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from support.fakes.assembled import Assembled

from logctl.common.build import this_build
from logctl.engine.controller.decision import Decision
from logctl.wire import errors
from logctl.wire.messages.api_versions import ApiVersion, ApiVersionsRequest, ApiVersionsResponse
from logctl.wire.messages.describe_build import DescribeBuildRequest, DescribeBuildResponse
from logctl.wire.stored.register_broker_record import RegisterBrokerRecord


def test_the_stable_time_begins_again_when_a_broker_registers(tmp_path: Path) -> None:
    node = Assembled(tmp_path)
    node.pass_time(5000)
    before = node.ask(DescribeBuildRequest(), 0)
    assert (before.version, before.commit) == (this_build().version, this_build().commit)
    assert before.uptime_ms >= before.stable_ms >= 5000
    registration = RegisterBrokerRecord(broker_id=9, broker_epoch=node.broker.metadata.applied_offset)
    node.parts.metadata.decide(lambda controller: Decision([registration], None), lambda decision: None)
    node.settle()
    after = node.ask(DescribeBuildRequest(), 0)
    assert after.uptime_ms >= 5000 > after.stable_ms


@pytest.mark.parametrize(
    ("voter_id", "offered", "code"),
    [
        (9, [18, 20008], errors.NONE),
        (9, [18], errors.UNSUPPORTED_VERSION),
        (9, None, errors.BROKER_NOT_AVAILABLE),
        (8, [18, 20008], errors.BROKER_NOT_AVAILABLE),
    ],
)
def test_only_a_voter_is_asked_for_a_client(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, voter_id: int, offered: list[int] | None, code: int
) -> None:
    versions = offered and ApiVersionsResponse(api_keys=[ApiVersion(key, 0, 0) for key in offered])

    def send(node_id: int, lane: str, request: Any, done: Any, timeout_ms: int) -> None:
        done(versions if isinstance(request, ApiVersionsRequest) else DescribeBuildResponse(version="9.9"))

    node = Assembled(tmp_path)
    monkeypatch.setattr(node.broker, "send_to_node", send)
    monkeypatch.setattr(type(node.broker.metadata.voters), "voters", SimpleNamespace(ids={9}))
    response = node.ask(DescribeBuildRequest(voter_id), 0)
    assert (response.error_code, response.version) == (code, "" if code else "9.9")
