"""Making a cluster what state files declare."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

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
) -> Unresolved:
    """Change the cluster to match state files, which declare resources such as topics and ACLs.

    Resources that the files do not declare are kept unless --delete is given.
    """
    from logctl.admin.state.imports import ApplyFiles

    return ApplyFiles(files, delete)
