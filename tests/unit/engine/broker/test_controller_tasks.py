"""What the controller does unasked, while it can listen and after it could not."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

from logctl.engine.broker.metadata.controller_tasks import ControllerTasks
from logctl.engine.config.settings import Settings
from logctl.engine.controller.decision import ControllerSettings
from logctl.engine.controller.image import BrokerRegistration, Image
from logctl.engine.controller.versions import ENGINE_FEATURE

SESSION_MS, HEARTBEAT_MS = 1_500, 200


def governing(
    features: Any = None, *, has_defaults: bool = False, node_id: int = 1
) -> tuple[ControllerTasks, list[str]]:
    """In office, over brokers 1 and 2; and what it says."""
    brokers = {
        one: BrokerRegistration(one, one, bytes(16), features=(features or {}).get(one, {}), fenced=False)
        for one in (1, 2)
    }
    metadata: Any = SimpleNamespace(
        is_leader=True,
        raft=SimpleNamespace(node_id=node_id, voters=(node_id,)),
        high_watermark=1,
        log_end=1,
        epoch=1,
        image=Image(brokers=brokers),
        stored_image=Image(),
        rules=ControllerSettings(),
        clock=lambda: 0,
        decide=lambda *_: None,
    )
    settings = Settings.of([])
    session = {} if has_defaults else {"broker.session.timeout.ms": str(SESSION_MS)}
    settings.overlay({**session, "broker.heartbeat.interval.ms": str(HEARTBEAT_MS)})
    said: list[str] = []
    made = ControllerTasks(metadata, settings, lambda kind, sentence: said.append(sentence))
    made.tick(0)
    return made, said


def test_a_broker_that_is_silent_while_the_controller_listens_is_fenced() -> None:
    made, said = governing()
    for now_ms in range(HEARTBEAT_MS, SESSION_MS + 1, HEARTBEAT_MS // 2):
        made.sessions.touch(1, now_ms)
        made.tick(now_ms)
    assert [sentence[:8] for sentence in said] == ["Broker 2"]


def test_an_unreachable_broker_of_apache_kafka_has_the_longer_session_that_its_heartbeats_need() -> None:
    of_apache = {"kraft.version": (0, 1)}
    made, said = governing({1: of_apache, 2: of_apache | {ENGINE_FEATURE: (0, 1)}}, has_defaults=True)
    made.machine_unreachable(1)
    made.machine_unreachable(2)
    for now_ms in range(0, 9_001, HEARTBEAT_MS):
        made.tick(now_ms)
    assert list(dict.fromkeys(said)) == [
        "Broker 2 has sent no heartbeat for 1500 ms, and is unreachable or has restarted: the broker is fenced",
        "Broker 1 has sent no heartbeat for 9000 ms: the broker is fenced",
    ]


def test_a_controller_that_is_no_broker_believes_a_refusal_only_of_a_broker_that_has_left() -> None:
    made, said = governing(node_id=9)
    probed: list[int] = []
    made.probe = probed.append
    made.connection_closed(1)
    made.heartbeat_arrived(1, 0)
    made.connection_closed(2)
    made.connection_refused(1)
    made.connection_refused(2)
    assert probed == [1, 2]
    assert [("broker 1" in sentence, "broker 2" in sentence) for sentence in said] == [(False, True)]


def test_a_controller_that_was_busy_fences_nobody_for_it() -> None:
    made, said = governing()
    made.tick(10 * SESSION_MS)
    assert said == []
    for later_ms in range(HEARTBEAT_MS, SESSION_MS + 1, HEARTBEAT_MS // 2):
        made.tick(10 * SESSION_MS + later_ms)
    assert sorted(sentence[:8] for sentence in said) == ["Broker 1", "Broker 2"], "silence that was listened to counts"
