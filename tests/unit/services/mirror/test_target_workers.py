"""A mirror refuses to copy the topics of a Connect worker that runs on its target."""

from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import MagicMock

import pytest

from logctl.client.admin.groups import GroupOverview
from logctl.common.errors import Declined
from logctl.services.mirror.admin import resume
from logctl.services.mirror.admin.finding import FoundMirror
from logctl.services.mirror.model import target_workers
from logctl.services.mirror.model.definition import MirrorDefinition

CONFIGS = "logctl-connect-configs"
DEFINITION = MirrorDefinition("back", "town", "id", "town", "barn", topics=("*", CONFIGS))


def target_with(monkeypatch, group="logctl-connect", state="Stable", protocol="connect"):
    groups = {group: GroupOverview(group, "classic", state, protocol, 1)}
    monkeypatch.setattr(target_workers, "listed_groups", lambda *_: groups)
    target = MagicMock()
    target.refresh.return_value.topics = [SimpleNamespace(name=name) for name in (CONFIGS, "other-configs")]
    return target


@pytest.mark.parametrize(
    ("group", "options", "words"),
    [
        ({}, {}, f"group logctl-connect runs on the target cluster, and uses {CONFIGS}"),
        ({"group": "connect-cluster"}, {}, f"may use {CONFIGS}"),
        ({"group": "other"}, {}, None),
        ({"state": "Empty"}, {}, None),
        ({"protocol": "consumer"}, {}, None),
        ({}, {"topics": ("*",)}, None),
        ({}, {"has_prefix": True}, None),
        ({"group": "other"}, {"topics": ("other-configs",)}, "uses other-configs"),
        ({}, {"excluded_topics": (CONFIGS,)}, None),
    ],
)
def test_only_a_running_worker_of_selected_topics_refuses_the_mirror(monkeypatch, group, options, words):
    target = target_with(monkeypatch, **group)
    with pytest.raises(Declined, match=words) if words else nullcontext():
        target_workers.refuse_workers(target, DEFINITION._replace(**options), MagicMock(), MagicMock())


def test_the_worker_refuses_a_resume(monkeypatch):
    control = MagicMock(phase=MagicMock(is_failed_over=False))
    monkeypatch.setattr(resume, "find_mirror", lambda *_: FoundMirror("back", DEFINITION, control))
    monkeypatch.setattr(resume, "read_positions", lambda *_: {})
    monkeypatch.setattr(resume, "_wait_for_deleted_copies", lambda _, mirror, __: mirror)
    monkeypatch.setattr(resume, "PlannedMirrorChange", lambda plan: plan)
    with pytest.raises(Declined):
        resume.ResumeMirror(()).resolve(MagicMock(cluster=target_with(monkeypatch)))
