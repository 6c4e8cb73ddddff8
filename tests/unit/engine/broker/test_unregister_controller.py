"""UnregisterController: a controller that will not come back is forgotten."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.fakes.assembled import Assembled

from logctl.engine.controller.decision import Decision
from logctl.wire import errors
from logctl.wire.messages.unregister_controller import UnregisterControllerRequest
from logctl.wire.schema import Message
from logctl.wire.stored.feature_level_record import FeatureLevelRecord
from logctl.wire.stored.register_controller_record import RegisterControllerRecord


@pytest.fixture
def node(tmp_path: Path) -> Assembled:
    return Assembled(tmp_path)


def decide(node: Assembled, *records: Message) -> None:
    node.parts.metadata.decide(lambda controller: Decision(list(records), None), lambda decision: None)
    node.settle()


def outcome(node: Assembled, controller_id: int) -> int:
    answer = node.ask(UnregisterControllerRequest(controller_id=controller_id), 0)
    assert bool(answer.error_message) == bool(answer.error_code)
    return int(answer.error_code)


def test_one_that_is_registered_is_forgotten_for_good(node: Assembled) -> None:
    decide(node, RegisterControllerRecord(controller_id=7))
    assert outcome(node, 7) == errors.NONE
    assert outcome(node, 7) == errors.CONTROLLER_ID_NOT_REGISTERED
    node.restart()
    assert 7 not in node.parts.metadata.image.controllers


def test_the_one_that_leads_stays(node: Assembled) -> None:
    assert outcome(node, node.broker.node_id) == errors.INVALID_REQUEST


def test_an_older_cluster_has_no_record_for_it(node: Assembled) -> None:
    older = FeatureLevelRecord(name="metadata.version", feature_level=30)
    decide(node, RegisterControllerRecord(controller_id=7), older)
    assert outcome(node, 7) == errors.UNSUPPORTED_VERSION
