"""The plan of `logctl cluster quorum-recover`. No broker answers, so the plan is made from the nodes' directories."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.events import ExplainedOutcomes, Outcomes
from logctl.admin.changes.operation import Change, Plan, ReadyPlan, Risk, Step
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.common.advice import Command
from logctl.common.errors import UsageError
from logctl.common.system.posix_only import require_posix
from logctl.local.local_nodes import data_flag

if TYPE_CHECKING:
    from logctl.local.bundled.recovery import Recovery, StoppedNode

_KIND: Final = "metadata-log"
_LOST_RECORDS: Final = "records and group offsets that only lost disks held are lost"


class RecoveryArguments(TypedDict):
    config: str | None
    data: str | None
    survivor: int | None
    metadata_log: str | None
    port: int | None


class RecoverQuorum(NamedTuple):
    """Recovers the node of the settings file `config`, or the nodes of the folder `data`."""

    config: str | None
    data: str | None
    survivor: int | None
    metadata_log: str | None
    port: int | None

    def check(self) -> None:
        require_posix("the recovery of a quorum")
        if bool(self.config) == bool(self.data):
            raise UsageError("select the stopped nodes with either --config FILE or --data DIR")
        if self.port is not None and self.config:
            raise UsageError("--port applies only to --data", "write the new addresses into the settings file")
        if self.port is not None and not 0 <= self.port <= 65535:
            raise UsageError(f"--port must be from 0 to 65535, not {self.port}")

    def resolve(self, session: Session) -> ReadyPlan:
        config, data, copied = (path and os.path.abspath(path) for path in (self.config, self.data, self.metadata_log))
        if config and self.survivor is None and not copied:
            return ReadyPlan(_inspection(config))
        arguments = RecoveryArguments(
            config=config, data=data, survivor=self.survivor, metadata_log=copied, port=self.port
        )
        return ReadyPlan(_plan(_recovery(arguments), arguments))


def _inspection(config: str) -> Plan:
    """Return a plan without steps that says where the node's log ends."""
    from logctl.local.bundled.recovery import node_of_config

    node, identity = node_of_config(config)
    note = (
        f"{node.log_end_text}. Compare this line on all machines, and give the node with the highest epoch, and then "
        f"the highest offset, as --survivor. In a recovery, later metadata changes are lost, and {_LOST_RECORDS}. "
        "No --survivor was given"
    )
    wants = SnapshotRequest(resources=(_resource(node),))
    return Plan("inspect the metadata log", notes=(note,), cluster_id=identity.cluster_id, wants=wants)


def _recovery(arguments: RecoveryArguments) -> Recovery:
    from logctl.local.bundled.recovery import plan_for_config, plan_for_folder

    survivor, copied = arguments["survivor"], arguments["metadata_log"]
    if arguments["data"]:
        return plan_for_folder(Path(arguments["data"]), survivor, copied, arguments["port"])
    return plan_for_config(arguments["config"] or "", survivor, copied)


def _resource(node: StoppedNode) -> Resource:
    return Resource(_KIND, f"{node.node_id}@{node.log_dir}")


def _plan(recovery: Recovery, arguments: RecoveryArguments) -> Plan:
    title, pending = f"recover the metadata quorum from node {recovery.survivor_id}", recovery.pending()
    wants = SnapshotRequest(resources=tuple(map(_resource, recovery.nodes)))
    if not pending:
        note = "the nodes here are ready to start in the recovered quorum"
        if recovery.source is None and not _names_survivor(recovery):
            note = f"{_contacts_text(recovery)}. The node has no metadata log to remove"
        return Plan(title, notes=(note,), cluster_id=recovery.cluster_id, wants=wants)
    changes = tuple(
        Change(
            _resource(node),
            {"epoch": node.log.epoch, "end_offset": node.log.end_offset},
            {"epoch": recovery.epoch if node.node_id == recovery.survivor_id else 0},
        )
        for node in pending
    )
    sentence = "; ".join(_step_text(recovery, node) for node in pending)
    step = Step(recover.name, sentence, arguments, Risk.DESTRUCTIVE)
    names_log = arguments["metadata_log"] is not None
    warnings = tuple(_warnings(recovery, is_moved=arguments["port"] is not None, names_log=names_log))
    return Plan(
        title,
        changes,
        (step,),
        cluster_id=recovery.cluster_id,
        wants=wants,
        summary=tuple(_summary(recovery)),
        consequences=warnings,
    )


def _stored_addresses(node: StoppedNode, voter_id: int) -> list[str]:
    voter = node.log.voters.get(voter_id)
    return [endpoint.address for endpoint in voter.addresses] if voter else []


def _names_survivor(recovery: Recovery) -> bool:
    """Return whether the node's settings are known to name a survivor on another machine."""
    (node,), survivor = recovery.nodes, recovery.survivor_id
    is_fixed = any(voter.node_id == survivor for voter in node.settings.voters)
    return is_fixed or not set(_stored_addresses(node, survivor)).isdisjoint(node.contacts)


def _contacts_text(recovery: Recovery) -> str:
    """Say where the node will look for a survivor on another machine, whose address may have changed."""
    (node,), survivor = recovery.nodes, recovery.survivor_id
    text = f"node {node.node_id} will look for the quorum only at {', '.join(node.contacts)}"
    if stored := _stored_addresses(node, survivor):
        text += f", but node {survivor} was last at {stored[0]}"
    setting = "controller.quorum.voters" if node.settings.voters else "controller.quorum.bootstrap.servers"
    return f"{text}: unless node {survivor} has one of the addresses in {setting}, add its address before the start"


def _step_text(recovery: Recovery, node: StoppedNode) -> str:
    if node.node_id != recovery.survivor_id:
        return f"archive and remove the metadata log of node {node.node_id}"
    voters = ", ".join(f"{voter.node_id} at {voter.addresses[0].address}" for voter in recovery.voters())
    return f"archive the metadata log of node {node.node_id}, and continue with the voters {voters}"


def _summary(recovery: Recovery) -> Iterator[str]:
    if recovery.copy:
        yield recovery.copy.text
    yield from (node.log_end_text for node in recovery.nodes)
    if source := recovery.source:
        yield f"the recovered metadata has {counted(len(source.image.topics), 'topic')}"
        for voter in source.voters:
            yield f"voter {voter.node_id} is stored at {', '.join(at.address for at in voter.addresses)}"


def _warnings(recovery: Recovery, *, is_moved: bool, names_log: bool) -> Iterator[Consequence]:
    from logctl.local.bundled.recovery import end_text

    source, survivor = recovery.source, recovery.survivor_id
    end = end_text(source) if source else f"the end of node {survivor}'s log"
    yield warning(
        "recovery-loses",
        f"any changes to topics, settings, users and ACLs after {end} are lost; records that do not fit the recovered "
        "metadata are kept in stray folders",
    )
    yield warning("recovery-loses", _LOST_RECORDS)
    if source is None:
        if not _names_survivor(recovery):
            yield warning("recovery-voters", _contacts_text(recovery))
        return
    if recovery.layout is None:
        message = f"give --survivor {survivor} on every machine: a second survivor would start a second cluster"
        yield warning("recovery-voters", message)
    if not source.voters:
        message = (
            "the metadata log names the voters from now on (kraft.version 1), in place of controller.quorum.voters"
        )
        yield warning("recovery-voters", message)
    for node in recovery.nodes:
        if (node.log.epoch, node.log.end_offset) > (source.epoch, source.end_offset):
            lost = sorted(
                name for key, name in node.log.image.topic_names.items() if key not in source.image.topic_names
            )
            message = f"node {node.node_id} has a longer metadata log than the log that continues"
            if lost:
                message += f"; these topics of node {node.node_id} are lost: {', '.join(lost)}"
            if names_log:
                yield warning("recovery-loses", message, node=node.node_id, topics=lost)
            else:
                advice = f"recover from the longer log, with --survivor {node.node_id}"
                yield warning("longer-log-discarded", message, advice, node=node.node_id, topics=lost)
    intact = {node.node_id for node in recovery.nodes if node.log.end_offset}
    exposed = sorted(
        f"{name}:{number}"
        for name, topic in source.image.topics.items()
        for number, partition in topic.partitions.items()
        if intact.isdisjoint(partition.holders)
    )
    if exposed:
        yield warning(
            "recovery-loses",
            f"only other nodes' disks are known to have all records of {counted(len(exposed), 'partition')}, such as "
            f"{', '.join(exposed[:5])}; if those disks are lost, records are lost",
        )
    if is_moved and any(node.settings.remote_storage_url for node in recovery.nodes):
        message = "a copied folder shares its original's tiered storage, and can delete the original's remote segments"
        yield warning("tier-shared", message)


def _next_steps(recovery: Recovery) -> str:
    if recovery.layout:
        return f"next: `logctl up{data_flag(Path(recovery.nodes[0].log_dir).parent)}`, then {Command('cluster health')}"
    return (
        f"next: run this command with --survivor {recovery.survivor_id} for every other node, reformatted or not, and "
        f"start all nodes. {Command('cluster health')} then gives the commands that add the other voters again"
    )


@action("metadata-log.recover")
def recover(session: Session, arguments: RecoveryArguments, dry: bool) -> Outcomes:
    """Rewrite the logs that are left, after checking again that the nodes and the old quorum are stopped."""
    recovery = _recovery(arguments)
    if dry:
        return {}
    pending = recovery.pending()
    outcomes = ExplainedOutcomes(map(_resource, pending))
    for node in pending:
        role = "continues the quorum" if node.node_id == recovery.survivor_id else "joins the recovered quorum"
        sentence = f"node {node.node_id} {role} at its next start; its old metadata log is kept in {node.archive}"
        outcomes.sentences[_resource(node)] = sentence + (f"; {_next_steps(recovery)}" if node is pending[-1] else "")
    recovery.carry_out()
    return outcomes


def observe_logs(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read where each metadata log ends. A name is ID@LOG_DIR."""
    from logctl.local.bundled.recovery import log_of

    logs = {name: log_of(name.partition("@")[2]) for name in names}
    return ObservedStates({name: {"epoch": log.epoch, "end_offset": log.end_offset} for name, log in logs.items()}, {})


METADATA_LOG_KIND: Final = ResourceKind(
    "metadata-log",
    actions=(recover,),
    observe=observe_logs,
    shown_by="node status",
    needs_broker=False,
    previews_states=False,
    name_ends_at="@",
)
