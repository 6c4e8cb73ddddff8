"""What a node needs from a running cluster before it joins, and whether it has joined.

Asked of any broker: the cluster's id, the ids in use, the voters and their listeners (DescribeQuorum 2),
and whether voters can be added (kraft.version 1). Nothing is changed here.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from logctl.admin.nodes.features import level_text, list_features
from logctl.admin.nodes.voters import ALIVE_MS, parse_listener
from logctl.client.admin.cluster import fenced_brokers, probe_brokers
from logctl.client.admin.quorum import describe_quorum
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Backoff, Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, Declined, LogctlError, OperationFailed


class JoinInfo(NamedTuple):
    """`seeds`: where the voters listen, as host:port; `listener`: the name of that listener. `alive` and `fenced`:
    brokers by id. `kraft_version`: what the cluster runs, `kraft_highest` what its nodes could; `levels`: the features
    that it runs."""

    cluster_id: str
    seeds: tuple[str, ...]
    listener: str
    voters: frozenset[int]
    alive: frozenset[int]
    fenced: frozenset[int]
    kraft_version: int
    kraft_highest: int
    levels: Mapping[str, int]

    @property
    def taken(self) -> frozenset[int]:
        return self.voters | self.alive | self.fenced

    def free_id(self) -> int:
        """The id after the last one that is taken."""
        return max(self.taken, default=0) + 1

    def refuse_taken(self, node_id: int) -> None:
        """Raises Declined for an id that a living broker or a voter has. That of a broker that has gone may be taken
        over: its replicas are copied to the new directory."""
        use = "a voter" if node_id in self.voters else "a running broker" if node_id in self.alive else ""
        if use:
            raise Declined(
                f"node {node_id} is already {use} of this cluster",
                f"omit --node-id, or use the free id {self.free_id()}",
            )

    def refuse_unable(self, supported: Mapping[str, tuple[int, int]]) -> None:
        """Raises Declined where the cluster runs a feature at a level that is not among those `supported` by the node:
        it would have to act on records that it does not understand."""
        for name, level in self.levels.items():
            lowest, highest = supported.get(name, (0, 0))
            if not lowest <= level <= highest:
                raise Declined(
                    f"this cluster runs feature {name} at level {level_text(name, level)}, but logctl's bundled broker "
                    + (f"supports levels {lowest} to {highest}" if highest else "does not support this feature"),
                    f"start the new node with Apache Kafka instead of `node join`; run "
                    f"{Command('cluster features')} to list the feature levels that the new node must support",
                )

    def refuse_fixed_voters(self) -> None:
        """Raises OperationFailed if no voter can be added."""
        if self.kraft_version < 1:
            how = (
                f"run {Command('cluster feature-upgrade kraft.version=1')} to allow new voters, or join without --voter"
            )
            raise OperationFailed(
                "the voters of this cluster are fixed by controller.quorum.voters (kraft.version 0)",
                how if self.kraft_highest >= 1 else "join without --voter",
            )


def ask_to_join(cluster: Cluster, deadline: Deadline) -> JoinInfo:
    """Raises OperationFailed when the quorum has no leader, or does not report the listeners of its voters."""
    metadata = cluster.refresh(deadline)
    quorum = describe_quorum(cluster, deadline)
    if quorum.leader_id is None:
        raise OperationFailed(
            "the metadata quorum has no leader now: no node can join",
            f"run {Command('cluster quorum')} to check the voters",
        )
    texts = [quorum.addresses.get(one.node_id, "") for one in quorum.voters]
    listeners = [parse_listener(text) for listed in texts for text in listed.split(", ") if text]
    if not listeners or metadata.cluster_id is None:
        raise OperationFailed(
            "this cluster does not report the addresses of its metadata quorum voters",
            "set controller.quorum.bootstrap.servers in a settings file, and run `logctl node start --config FILE`",
        )
    try:
        fenced = frozenset(fenced_brokers(cluster, deadline))
    except NotOffered:
        fenced = frozenset()
    known = {one.name: one for one in list_features(cluster, deadline).found}
    kraft = known.get("kraft.version")
    return JoinInfo(
        metadata.cluster_id,
        tuple(dict.fromkeys(f"[{host}]:{port}" if ":" in host else f"{host}:{port}" for _, host, port in listeners)),
        listeners[0][0],
        frozenset(one.node_id for one in quorum.voters),
        frozenset(metadata.brokers),
        fenced,
        kraft.level if kraft else 0,
        (kraft.highest or 0) if kraft else 0,
        {one.name: one.level for one in known.values() if one.level},
    )


def wait_until_in(cluster: Cluster, node_id: int, deadline: Deadline, *, is_broker: bool = True) -> None:
    """Until the broker is let in by the controller and level with the quorum's leader. Raises DeadlineExceeded."""
    backoff, why = Backoff(), "is not known to the cluster"
    while True:
        try:
            why = _why_not_in(cluster, node_id, deadline, is_broker)
        except LogctlError as failure:
            if not deadline.expired:
                why = f"is still not confirmed to have joined the cluster ({failure.message})"
        if not why:
            return
        if deadline.expired:
            raise DeadlineExceeded(
                f"node {node_id} {why} after {deadline.timeout_s:g} s",
                "check the node's log, then repeat the command to continue",
            )
        backoff.pause(deadline)


def wait_until_all_list(cluster: Cluster, node_ids: set[int], deadline: Deadline) -> None:
    """Until the metadata of every broker that answers lists these brokers, or until the deadline."""
    backoff = Backoff()
    while not deadline.expired:
        brokers = cluster.refresh(deadline).brokers
        if node_ids <= brokers.keys():
            asked = probe_brokers(cluster, brokers, deadline.at_most(1.0))
            if all(node_ids <= listed for listed in asked.answers.values()):
                return
        backoff.pause(deadline)


def _why_not_in(cluster: Cluster, node_id: int, deadline: Deadline, is_broker: bool) -> str:
    """Why the node is not in yet; empty when it is."""
    if is_broker and node_id not in cluster.refresh(deadline).brokers:
        return "is still fenced"
    quorum = describe_quorum(cluster, deadline)
    mine = [one for one in (*quorum.observers, *quorum.voters) if one.node_id == node_id]
    if not mine:
        return "is still not fetching the metadata log"
    # The leader lists an earlier directory of the same node for some minutes.
    level = any(one.behind_ms is not None and one.behind_ms <= ALIVE_MS for one in mine)
    return "" if level or node_id == quorum.leader_id else "has not caught up with the quorum leader"
