"""Changes of the cluster: feature levels, and the voters of the metadata quorum."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated

from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation

Levels = Annotated[
    Mapping[str, str] | None,
    Argument("Levels; of metadata.version also 4.2-IV1 or 4.2.", "FEATURE=LEVEL", also=("--feature",), also_adds=True),
]
Release = Annotated[
    str | None, Argument("The levels that a new cluster of that release runs.", "4.2", also=("--release-version",))
]
DirectoryId = Annotated[
    str | None,
    Argument("Of its log directory, where there are two.", "ID", also=("--controller-directory-id",)),
]


@change(risk=Risk.DISRUPTIVE, example={"release": "4.3"})
def feature_upgrade(levels: Levels = None, *, release: Release = None) -> Operation:
    """Raise feature levels, once every broker can run them.

    Replaces kafka-features upgrade.
    """
    from logctl.admin.nodes.features import RAISE, ChangeFeatures, levels_wanted

    return ChangeFeatures(levels_wanted(levels or {}, release), RAISE, release is not None)


@change(risk=Risk.DESTRUCTIVE, example={"levels": {"group.version": "0"}})
def feature_downgrade(
    levels: Levels = None,
    *,
    release: Release = None,
    unsafe: Annotated[bool, Argument("Even if what the lower level cannot keep is lost by it.")] = False,
) -> Operation:
    """Lower feature levels.

    Replaces kafka-features downgrade.
    """
    from logctl.admin.nodes.features import LOWER, LOWER_EVEN_SO, ChangeFeatures, levels_wanted

    wanted = levels_wanted(levels or {}, release)
    return ChangeFeatures(wanted, LOWER_EVEN_SO if unsafe else LOWER, release is not None)


@change(risk=Risk.DESTRUCTIVE, example={"features": ["group.version"]})
def feature_disable(
    features: Annotated[
        tuple[str, ...], Argument("What to switch off.", "FEATURE", also=("--feature",), also_adds=True)
    ] = (),
    *,
    unsafe: Annotated[bool, Argument("Even if something is lost by it.")] = False,
) -> Operation:
    """Switch features off.

    Replaces kafka-features disable.
    """
    from logctl.admin.nodes.features import LOWER, LOWER_EVEN_SO, ChangeFeatures

    return ChangeFeatures(dict.fromkeys(features, 0), LOWER_EVEN_SO if unsafe else LOWER)


@change(example={"node": 4, "listener": ["CONTROLLER://10.0.0.4:9093"]})
def quorum_add(
    node: Annotated[int | None, Argument("Id of a node that follows the quorum.", "NODE")] = None,
    *,
    listener: Annotated[tuple[str, ...], Argument("Where other voters reach it.", "NAME://HOST:PORT")] = (),
    config: Annotated[str | None, Argument("Its server.properties, with its id and address.", "FILE")] = None,
    directory_id: DirectoryId = None,
) -> Operation:
    """Give a node a vote in the quorum of the metadata log, which it follows already.

    Replaces kafka-metadata-quorum add-controller.
    """
    from logctl.admin.nodes.voter_settings import voter_to_add

    return voter_to_add(node, listener, config, directory_id)


@change(risk=Risk.DISRUPTIVE, example={"node": 4})
def quorum_remove(
    node: Annotated[int, Argument("Id of a voter.", "NODE", also=("--controller-id",))],
    *,
    directory_id: DirectoryId = None,
) -> Operation:
    """Take a node's vote in the quorum of the metadata log away.

    Refused where the voters that are left would have no majority alive. Replaces kafka-metadata-quorum
    remove-controller.
    """
    from logctl.admin.nodes.voters import RemoveVoter

    return RemoveVoter(node, directory_id)
