"""The commands that are advised on a mirror's target reach the right cluster, and leave the copies intact."""

import pytest
from support.fakes.fixed_results import commands_in

from logctl.admin.contexts.target import ClusterTarget
from logctl.common.advice import advising
from logctl.services.mirror.admin.partition_progress import stop_advice
from logctl.services.mirror.model.control import MirrorControl, MirrorPhase
from logctl.services.mirror.model.local_copies import LocalCopies, TopicCopy
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop, StopCause
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC
from logctl.services.sql.model.mirrored import definitions_mirror

STANDBY = ClusterTarget(context="b")


@pytest.mark.parametrize(
    ("cause", "resumed", "commands"),
    [
        (StopCause.FOREIGN_RECORDS, CopyPosition(bytes(16), bytes(16), 0, 0), ["mirror resume gps --mirror dr -C b"]),
        (StopCause.TARGET_TRUNCATED, None, ["mirror resume gps --mirror dr -C b"]),
        (StopCause.NOT_AUTHORIZED, None, []),
    ],
)
def test_the_advice_to_resume_names_the_mirror_and_the_cluster(cause, resumed, commands) -> None:
    with advising(STANDBY):
        advice = stop_advice(MirrorControl("dr", {}), ("gps", 0), PartitionStop(cause, "", "stored", resumed))
    assert (advice.startswith("stored"), commands_in(advice)) == (True, commands)


def test_a_mirror_owns_copied_definitions_until_its_failover() -> None:
    live = LocalCopies("dr", MirrorPhase(None), {DEFINITIONS_TOPIC: TopicCopy("id", {0: 1}, True)})
    assert definitions_mirror([live]) is live
    assert definitions_mirror([live._replace(phase=MirrorPhase(200)), live._replace(topics={})]) is None
