"""The commands that are advised on a mirror's target reach the right cluster, and leave the copies intact."""

from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.contexts.target_flags import command_for
from logctl.services.mirror.admin.status import with_resume_flags
from logctl.services.mirror.model.control import MirrorPhase
from logctl.services.mirror.model.local_copies import LocalCopies, TopicCopy
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC
from logctl.services.sql.model.mirrored import definitions_mirror

STANDBY = ClusterTarget(context="b")


def test_a_command_that_names_a_cluster_gets_no_flags() -> None:
    command = "logctl backup restore -C SOURCE --topic gps"
    assert command_for(STANDBY, command) == command


def test_the_advice_to_resume_names_the_mirror_and_the_cluster() -> None:
    for text in ("`logctl mirror resume gps`", "`logctl mirror resume gps --mirror dr`"):
        assert with_resume_flags(text, "dr", STANDBY) == "`logctl mirror resume gps --mirror dr -C b`"


def test_a_mirror_owns_copied_definitions_until_its_failover() -> None:
    live = LocalCopies("dr", MirrorPhase(None), {DEFINITIONS_TOPIC: TopicCopy("id", {0: 1}, True)})
    assert definitions_mirror([live]) is live
    assert definitions_mirror([live._replace(phase=MirrorPhase(200)), live._replace(topics={})]) is None
