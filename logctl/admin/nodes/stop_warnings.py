"""What the nodes of a data folder that keep running lose when other nodes of the folder stop."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.listings.wording import counted, join_names
from logctl.common.errors import LogctlError
from logctl.common.node_description import LocalNode
from logctl.local import local_nodes
from logctl.local.local_cluster import load_layout
from logctl.local.node_engines import engine_of

if TYPE_CHECKING:
    from logctl.admin.changes.snapshot import Topic

_PATIENCE_S: Final = 1.5
_SHOWN: Final = 5


class _Answers(NamedTuple):
    """The cluster's answers that came in time. `alive`: by voter, whether the voter follows the leader."""

    alive: Mapping[int, bool] = {}
    topics: Mapping[str, Topic] = {}
    min_isr: Mapping[str, int] = {}


def stop_warnings(folder: Path, node_ids: Collection[int]) -> list[str]:
    """Return the outages that the stop of these nodes causes, or nothing if no other node of the folder runs.

    A stop must work on a broken cluster, so whatever cannot be read within a moment is left out. The folder's
    layout names the voters unless the cluster does; a node that started with an empty directory may lack its vote.
    """
    warnings: list[str] = []
    with suppress(LogctlError):
        running = local_nodes.running_in(folder)
        stopping = {node.node_id for node in running if node.node_id in node_ids}
        if not stopping or len(stopping) == len(running):
            return []
        awake = [node for node in running if not local_nodes.is_suspended(node)]
        answers = _ask(folder, awake)
        voters, able = _voters(folder), {node.node_id for node in awake}
        if answers.alive:
            down = voters - able
            alive = {node_id for node_id, is_alive in answers.alive.items() if is_alive}
            voters, able = set(answers.alive), alive - down
        warnings += quorum_warnings(voters, able, stopping)
        warnings += partition_warnings(answers.topics, answers.min_isr, stopping)
    return warnings


def _voters(folder: Path) -> set[int]:
    if engine_of(folder) == "apache":
        from logctl.local.apache import layout

        apache = layout.load(folder)
        return {member.node_id for member in apache.members if member.votes} if apache else set()
    bundled = load_layout(folder)
    return {member.node_id for member in bundled.members if member.votes} if bundled else set()


def quorum_warnings(voters: set[int], running: set[int], stopping: set[int]) -> list[str]:
    """Return a warning if the stop takes the majority of the voters away."""
    from logctl.admin.nodes.stop_obstacles import has_majority

    if not has_majority(voters, running) or has_majority(voters, running - stopping):
        return []
    needed, left = len(voters) // 2 + 1, len(voters & running - stopping)
    return [
        f"this stop loses the metadata quorum, which needs {needed} of {counted(len(voters), 'voter')} and keeps "
        f"{left}: no leader can be elected, no topic can change, and writes can fail until enough voters run again"
    ]


def _ask(folder: Path, running: Sequence[LocalNode]) -> _Answers:
    """Ask the running nodes for their partitions and voters."""
    from logctl.admin.changes.snapshot import SnapshotRequest, observe, topics_of
    from logctl.admin.contexts.session import ClusterTarget, open_session
    from logctl.admin.nodes.local_start import folder_login
    from logctl.admin.nodes.voters import QUORUM
    from logctl.admin.topics.min_isr import min_isr_for_checks

    answers, addresses = _Answers(), [address for node in running for address in node.addresses[:1]]
    if not addresses:
        return answers
    with suppress(LogctlError):
        target = ClusterTarget(",".join(addresses), command_config=folder_login(folder))
        with open_session(target, _PATIENCE_S) as session:
            cluster = session.cluster
            topics, _ = topics_of(cluster, cluster.refresh(session.deadline, None))
            answers = answers._replace(topics=topics)
            answers = answers._replace(min_isr=min_isr_for_checks(cluster, topics, session.deadline))
            if quorum := observe(session, SnapshotRequest(resources=(QUORUM,))).states.get(QUORUM):
                alive = {int(node_id): bool(voter["alive"]) for node_id, voter in quorum["voters"].items()}
                answers = answers._replace(alive=alive)
    return answers


def partition_warnings(topics: Mapping[str, Topic], min_isr: Mapping[str, int], stopping: set[int]) -> list[str]:
    """Return warnings about the partitions that the stop takes offline, or below their min.insync.replicas."""
    from logctl.admin.nodes.stop_obstacles import partition_obstacles

    obstacles, warnings = partition_obstacles(stopping, topics, min_isr), []
    for kind, outage in (("offline", "be offline"), ("unwritable", "refuse writes with acks=all")):
        if found := sum((Counter(entry.partitions) for entry in obstacles if entry.kind == kind), Counter[str]()):
            count = counted(found.total(), "partition")
            warnings.append(f"after this stop, {count} will {outage}; topics: {join_names(sorted(found), _SHOWN)}")
    return warnings
