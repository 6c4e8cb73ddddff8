"""Making a cluster what state files declare, and comparing two clusters."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Literal

from logctl.admin.catalogue.move_arguments import PER_BROKER, Allow, ThrottleOrDefault
from logctl.admin.catalogue.read_registry import read
from logctl.admin.catalogue.topic_arguments import StartGroups
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.admin.state.diff_listing import COMPARISONS, comparison_view

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Unresolved
    from logctl.admin.contexts.session import Session


@read(COMPARISONS, example="--to-context staging\n--to-context staging --topic 'shop.*' --exit-code")
def diff(
    session: Session,
    *,
    to_context: Annotated[
        str,
        Argument(
            "Compare with the cluster of this context.",
            "NAME",
            missing="no cluster to compare with was named",
            missing_hint="add --to-context NAME; to compare the cluster with state files, use `state plan FILE`",
        ),
    ],
    kind: Annotated[
        tuple[str, ...],
        Argument("Compare only these resources: topics, acls, quotas, users, schemas or connectors.", "KIND"),
    ] = (),
    topic: Annotated[tuple[str, ...], Argument("Compare only the topics that match this pattern.", "PATTERN")] = (),
    principal: Annotated[
        tuple[str, ...], Argument("Compare only the ACLs of principals that match this pattern.", "PATTERN")
    ] = (),
    quota: Annotated[
        tuple[str, ...], Argument("Compare only the quotas that match this pattern, such as 'user=app-*'.", "PATTERN")
    ] = (),
    user: Annotated[tuple[str, ...], Argument("Compare only the SCRAM users that match this pattern.", "PATTERN")] = (),
    subject: Annotated[
        tuple[str, ...], Argument("Compare only the schemas of subjects that match this pattern.", "PATTERN")
    ] = (),
    connector: Annotated[
        tuple[str, ...], Argument("Compare only the connectors that match this pattern.", "PATTERN")
    ] = (),
    exit_code: Annotated[bool, Argument("Exit with code 3 if the clusters differ.")] = False,
) -> View:
    """Compare the topics, ACLs, quotas, users, schemas and connectors of two clusters.

    Each resource is compared with the resource of the same name. A different broker default is one difference, however
    many topics inherit it. Secrets are neither shown nor compared.

    Details:
    A long table joins equal differences and shows the first rows; -o wide lists every difference. What a cluster hides
    from the user is named and is no difference, and the exit code is then 4.
    """
    from logctl.admin.state.cluster_diff import compare_clusters
    from logctl.admin.state.export import export_scope

    patterns = {"topics": topic, "acls": principal, "quotas": quota, "users": user}
    scope, everything = export_scope(kind, patterns | {"schemas": subject, "connectors": connector})
    found = compare_clusters(session, to_context, scope, as_far_as_offered=everything)
    view = comparison_view(found)
    return view._replace(outcome="differs") if exit_code and found.differences else view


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
