"""The topics that a pattern reads."""

from types import SimpleNamespace

import pytest

from logctl.admin.contexts.session import SILENT
from logctl.admin.record_io import topic_choice
from logctl.client.admin import cluster as cluster_requests
from logctl.common.errors import OperationFailed

READ = 1 << 3


def chosen(monkeypatch, given, denied):
    def operations(cluster, names, deadline):
        return {name: 0 if name in denied else READ for name in names}

    monkeypatch.setattr(cluster_requests, "topic_operations", operations)
    topics = [
        SimpleNamespace(name=name, is_internal=name[0] == "_") for name in ("a1", "a2", "b", "__consumer_offsets")
    ]
    cluster = SimpleNamespace(refresh=lambda *_: SimpleNamespace(topics=topics))
    return topic_choice.chosen_topics(SimpleNamespace(cluster=cluster, deadline=None, front_end=SILENT), given, None)


@pytest.mark.parametrize(
    ("given", "denied", "names", "is_partial"),
    [
        (["*"], [], ["a1", "a2", "b"], False),
        (["a2", "a*"], [], ["a2", "a1"], False),
        (["a*"], ["a1"], ["a2"], True),
        (["b", "a*"], ["a1", "a2"], ["b"], True),
        (["a*"], ["a1", "a2"], ["a1", "a2"], False),
    ],
)
def test_a_read_that_leaves_out_a_denied_topic_is_partial(monkeypatch, given, denied, names, is_partial):
    topics = chosen(monkeypatch, given, denied)
    assert (topics.names, topics.is_partial, topics.matches("a1")) == (names, is_partial, "a1" in names)
    assert topics.matches("later") == (given == ["*"])


def test_a_pattern_without_a_match_fails_the_read(monkeypatch):
    with pytest.raises(OperationFailed):
        chosen(monkeypatch, ["a*", "z*"], [])
