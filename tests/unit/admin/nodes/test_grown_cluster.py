"""What `up` changes in the topics of a grown cluster, and when a failure of that ends the command."""

from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import MagicMock, Mock

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.contexts import session
from logctl.admin.nodes import local_start, single_replicas
from logctl.admin.nodes.single_replicas import MIN_ISR, replication_arguments, topics_with_minimum_of_one
from logctl.common.errors import OperationFailed
from logctl.local.local_cluster import ClusterLayout, LayoutMember
from logctl.local.start_flags import StartFlags


@pytest.fixture
def grow(tmp_path, monkeypatch):
    """Return the commands that are left after a growth, whose offers get these answers in turn."""
    monkeypatch.setattr(session, "open_session", MagicMock())
    fix_results(monkeypatch, single_replicas, topics_with_minimum_of_one=["__transaction_state"])

    def grown(count, answers, **flags):
        layout, said = ClusterLayout("c", (LayoutMember(1, 1, 1),) * count), []
        reporter = SimpleNamespace(note=said.append, warn=said.append)
        local_start._replicate(tmp_path, layout, StartFlags(**flags), "-b x:1", reporter, Mock(side_effect=answers))
        return [" ".join(text.split("`")[1].split()[1:3]) for text in said if "`" in text]

    return grown


@pytest.mark.parametrize(("count", "factor"), [(2, "2"), (3, "3"), (4, "3")])
def test_topics_get_at_most_three_replicas(count, factor):
    assert replication_arguments(count)["replication_factor"] == {"*": factor}


@pytest.mark.parametrize(
    ("count", "answers", "left"),
    [(2, [True], []), (3, [True, True], []), (3, [True, False], ["config set"]), (3, [False], ["reassign execute"])],
)
def test_the_minimum_is_raised_only_with_three_replicas_and_a_declined_offer_leaves_its_command(
    grow, count, answers, left
):
    assert grow(count, answers) == left


@pytest.mark.parametrize(("yes", "detach"), [(True, True), (True, False), (False, True)])
def test_a_failed_replication_ends_only_a_confirmed_start_in_the_background(grow, yes, detach):
    with pytest.raises(OperationFailed) if yes and detach else nullcontext():
        assert grow(3, OperationFailed("no room"), yes=yes, detach=detach) == ["reassign execute"]


def test_only_a_topics_own_minimum_of_one_is_raised(monkeypatch):
    """Source 1 is the topic, and source 5 the default."""
    values = {"one": ("1", 1), "two": ("2", 1), "default": ("1", 5)}
    described = {
        topic: [SimpleNamespace(name=MIN_ISR, value=value, config_source=source)]
        for topic, (value, source) in values.items()
    }
    fix_results(monkeypatch, single_replicas, topic_configs=(described, {}))
    assert topics_with_minimum_of_one(None) == ["one"]
