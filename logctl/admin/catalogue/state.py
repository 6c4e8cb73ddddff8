"""Making a cluster what state files declare."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Literal

from logctl.admin.catalogue.move_arguments import PER_BROKER, Allow, ThrottleOrDefault
from logctl.admin.catalogue.topic_arguments import StartGroups
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Unresolved


@change(
    actions="topic.create topic.add_partitions topic.delete config.change acl.grant acl.revoke quota.change "
    "user.set user.delete replicas.move",
    risk=Risk.DESTRUCTIVE,
    example={"files": ["orders.yaml"]},
)
def apply(
    files: Annotated[
        tuple[str, ...],
        Argument(
            "YAML or JSON files that declare the desired cluster state, or folders of such files; '-' reads stdin.",
            "FILE",
            missing="no file with the desired cluster state was named",
        ),
    ],
    *,
    delete: Annotated[
        bool, Argument("Also delete resources that match a state file's `scope` patterns but are in no state file.")
    ] = False,
    prune: Annotated[
        bool, Argument("Also remove the resources and settings that the files' owners once declared, and no longer do.")
    ] = False,
    take_over: Annotated[
        tuple[str, ...],
        Argument("Make these the only files of this owner, or move resources such as 'topic/shop.*' to them.", "NAME"),
    ] = (),
    hotfix: Annotated[
        bool, Argument("Apply files from anywhere, but remove and record nothing, so that the changes are drift.")
    ] = False,
    owner: Annotated[
        str | None, Argument("Owner of the files of Strimzi and topicctl. Default: the tool's name.", "NAME")
    ] = None,
    parameters: Annotated[
        Mapping[str, str] | None,
        Argument("Set a parameter of the state files.", "NAME=VALUE", "--parameter", aliases=("-p",)),
    ] = None,
    throttle: ThrottleOrDefault = None,
    allow: Allow = (),
    set_passwords: Annotated[
        bool, Argument("Also set the declared passwords of existing users, which cannot be compared.")
    ] = False,
    start_groups: StartGroups = None,
    on_drift: Annotated[
        Literal["keep", "refuse", "revert"] | None,
        Argument("What to do with values that were changed outside the files since the last apply. Default: refuse."),
    ] = None,
    revert_drift: Annotated[
        tuple[str, ...],
        Argument("Revert the drift of this resource, such as topic/orders, whatever --on-drift says.", "PATTERN"),
    ] = (),
    strimzi_users: Annotated[
        bool, Argument("Also read the ACLs and quotas of Strimzi's KafkaUser resources. Credentials are not changed.")
    ] = False,
) -> Unresolved:
    """Change the cluster to match state files, which declare resources such as topics and ACLs.

    Without --prune or --delete, nothing is removed. Strimzi's KafkaTopic resources and topicctl's topic files are read
    too. A changed replication factor moves replicas, with the throttle and safety
    checks of `logctl reassign execute`.
    """
    from logctl.admin.moves.limits import pace_or_default
    from logctl.admin.state.imports import ApplyFiles
    from logctl.admin.state.owners import OwnerOptions

    return ApplyFiles(
        files,
        delete,
        parameters or {},
        pace_or_default(throttle, None, PER_BROKER, allow),
        set_passwords,
        start_groups or "all",
        on_drift,
        strimzi_users,
        prune=prune,
        reverts=revert_drift,
        owners=OwnerOptions(take_over, hotfix, owner),
    )
