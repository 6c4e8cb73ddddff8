"""Which plans of a file a command carries out: those with a step that it could have planned itself.

`topic delete` with a plan that only creates topics is a mix-up of files. A plan of `state apply` has steps of several
commands, and each of these carries it out."""

from __future__ import annotations

import shlex
from typing import Final

from logctl.admin.changes.operation import Plan
from logctl.common.errors import UsageError

_LEAVING: Final = "replicas.move voter.add voter.remove node.stop broker.forget node.set-aside"

ACTIONS: Final = {
    "topic create": "topic.create",
    "topic clone": "topic.create",
    "topic alter": "topic.add_partitions config.change replicas.move",
    "topic trim": "log.trim",
    "topic delete": "topic.delete",
    "config set": "config.change",
    "config unset": "config.change",
    "config append": "config.change",
    "config subtract": "config.change",
    "partition elect": "partition.elect",
    "compact trigger": "compaction.trigger compaction.hurry",
    "compact restore": "config.change",
    "tier enable": "tier.configure",
    "tier disable": "tier.configure config.change",
    "tier repair": "repair.upload",
    "tier verify": "repair.upload",
    "tier restore": "restore.copy topic.create",
    "node install": "machine.install vote.add",
    "partition move": "replicas.move",
    "partition transfer-leader": "replicas.move partition.elect",
    "reassign execute": "replicas.move replica-dir.move throttles.set throttles.restore",
    "reassign rollback": "replicas.move",
    "reassign cancel": "move.cancel",
    "reassign throttle set": "config.change",
    "reassign throttle clear": "config.change throttles.restore",
    "logdir move": "replica-dir.move",
    "node undrain": "config.change replicas.move",
    "group reset": "group.set_offsets",
    "group clone-offsets": "group.set_offsets",
    "group delete-offsets": "group.set_offsets",
    "group delete": "group.delete",
    "group remove-members": "member.remove",
    "stream reset": "group.set_offsets topic.delete",
    "user create": "user.set",
    "user alter": "user.set",
    "user delete": "user.delete",
    "token create": "token.create",
    "token renew": "token.renew",
    "token expire": "token.expire",
    "acl grant": "acl.grant",
    "acl import": "acl.grant",
    "acl revoke": "acl.revoke",
    "acl preset producer": "acl.grant acl.revoke",
    "acl preset consumer": "acl.grant acl.revoke",
    "quota set": "quota.change",
    "quota unset": "quota.change",
    "quota import": "quota.change",
    "txn abort": "transaction.abort",
    "txn terminate": "transaction.terminate",
    "cluster quorum-add": "voter.add",
    "cluster quorum-remove": "voter.remove",
    "cluster feature-upgrade": "feature.update",
    "cluster feature-downgrade": "feature.update",
    "cluster feature-disable": "feature.update",
    "node drain": "replicas.move",
    "node decommission": _LEAVING,
    "node fill": "replicas.move",
    "node demote": "replicas.move partition.elect",
    "node start": "process.start",
    "node restart": "restart.node service.restart",
    "node switch-engine": "engine.switch program.replace",
    "node renew-certificates": "certificate.renew certificate.verify service.restart",
    "node upgrade": "program.replace",
    "node secure": "security.store restart.node",
    "schema register": "schema.register",
    "schema delete": "subject.delete",
    "schema compatibility": "registry.compatibility",
    "schema mode": "registry.mode",
    "schema import": "schema-import.run registry.compatibility registry.mode",
    "connector apply": "connector.create connector.update connector.pause connector.resume connector.stop",
    "connector set": "connector.update",
    **{f"connector {verb}": f"connector.{verb}" for verb in ("delete", "pause", "resume", "stop", "restart")},
    "connector set-offsets": "connector.set_offsets",
    "connector reset-offsets": "connector.reset_offsets",
    "connector log-level": "connector.log_level",
    "query apply": "definition.edit definition.submit_job definition.stop_job",
    "query terminate": "definition.edit definition.stop_job",
    "query restart": "definition.edit definition.submit_job definition.stop_job",
    "query pause": "definition.pause",
    "query resume": "definition.resume",
    "mirror failover": "mirror.stop mirror.move_groups mirror.complete",
    "mirror resume": "mirror.resume",
    "mirror delete": "mirror.delete",
    "sql": "definition.edit definition.pause definition.resume definition.submit_job definition.stop_job rows.insert",
    "state apply": (
        "topic.create topic.add_partitions topic.delete config.change acl.grant acl.revoke quota.change user.set "
        "user.delete replicas.move"
    ),
    # Hidden aliases come last: a hint names the first command that fits.
    "topic add-partitions": "topic.add_partitions",
    "partition balance": "replicas.move",
    "partition cancel-move": "move.cancel",
    "partition unthrottle": "config.change",
    "topic set-rf": "replicas.move",
}
"""The words of a command -> the actions of the steps that it plans."""


_KNOWN: Final = {action for actions in ACTIONS.values() for action in actions.split()}


def refuse_other_plan(plan: Plan, command: str, path: str) -> None:
    """Raises UsageError when no step of the plan is one of the command's ('logctl topic delete'), naming a command that
    carries it out."""
    words, needed = command.removeprefix("logctl "), {step.action for step in plan.steps}
    if words not in ACTIONS or not needed or not needed.isdisjoint(ACTIONS[words].split()):
        return
    if not needed <= _KNOWN:
        return  # an action that does not exist is refused later, with its place in the file
    fitting = next((other for other, actions in ACTIONS.items() if needed.issubset(actions.split())), None)
    hint = f"run the plan with `logctl {fitting} --plan {shlex.quote(path)}`" if fitting else ""
    raise UsageError(f"{path} is not a plan for `logctl {words}`: the plan would {plan.steps[0].sentence}", hint)
