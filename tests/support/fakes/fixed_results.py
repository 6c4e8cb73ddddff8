"""Fixed results in place of the functions by which a module reads and changes a cluster."""

import re
from types import SimpleNamespace
from typing import Any, NamedTuple
from unittest.mock import Mock

from support.sessions import session_of

from logctl.admin.contexts.target import ClusterTarget
from logctl.client.admin.configs import Config, Layer
from logctl.client.deadline import Deadline
from logctl.wire.primitives import uuid_text


class Raised(NamedTuple):
    """In place of a result: the function raises this error."""

    error: Exception


def fix_results(monkeypatch, owner, **results):
    """Let each named function of `owner` return its result. Return the mocks, as attributes."""
    mocks = {
        name: Mock(side_effect=result.error) if isinstance(result, Raised) else Mock(return_value=result)
        for name, result in results.items()
    }
    for name, mock in mocks.items():
        monkeypatch.setattr(owner, name, mock)
    return SimpleNamespace(**mocks)


def offline_session(timeout_s=30, **cluster):
    """Return a session whose cluster is a mock with these attributes."""
    return session_of(Mock(**cluster), Deadline(timeout_s))


def setting(name, own=None, default=None):
    """Return a setting as a broker describes it."""
    layers = (*([Layer(name, own, "topic")] if own else []), Layer(name, default, "default"))
    return Config(name, own or default, layers[0].source, bool(own), False, False, "unknown", None, layers)


def id_text(number: int) -> str:
    return uuid_text(bytes([number]) * 16)


def listed_topic(name: str, number: int = 1) -> Any:
    """Return a topic with one partition and the id `id_text(number)`."""
    return SimpleNamespace(
        name=name, topic_id=bytes([number]) * 16, id_text=id_text(number), partitions=[SimpleNamespace(number=0)]
    )


def fixed_session(*topics: Any, **cluster_fields: object) -> Any:
    """Return a session whose cluster 'here' lists these topics. `shown` collects the notes and warnings."""
    listing, ids = SimpleNamespace(topics=topics), {topic.name: topic.topic_id for topic in topics}
    fields = {"cluster_id": "here", "brokers": {1: None}, "refresh": lambda *_: listing, "topic_ids": ids}
    shown: list[str] = []
    return SimpleNamespace(
        cluster=SimpleNamespace(**fields | cluster_fields),
        deadline=Deadline(60),
        target=ClusterTarget(),
        front_end=SimpleNamespace(note=shown.append, warn=shown.append),
        shown=shown,
    )


def commands_in(text: str) -> list[str]:
    """Return the commands that a message quotes, without the word logctl."""
    return re.findall(r"`logctl ([^`]+)`", text)
