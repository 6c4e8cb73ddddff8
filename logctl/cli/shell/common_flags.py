"""What the values of the common flags mean: the cluster of a command, and the layout of its listing."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.contexts.service_kinds import KINDS
from logctl.cli.shell.output import Layout
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from pathlib import Path

    from logctl.admin.contexts.session import ClusterTarget

DEFAULT_TIMEOUT: Final = "30s"
_NAMING_CLUSTER: Final = {
    "bootstrap": "--bootstrap-server",
    "context": "--context",
    "command_config": "--command-config",
    "to_cluster": "--to",
    **{f"{name}_url": f"--{name}" for name in KINDS},
}


def target_of(common: dict[str, Any], data: Path | str | None = None) -> ClusterTarget:
    """The cluster that the flags name. A data folder stands for the nodes that run there, unless another flag names a
    cluster."""
    from logctl.admin.contexts.session import ClusterTarget

    for name, flag in _NAMING_CLUSTER.items():
        if common.get(name) == "":  # an unset variable must not select the default cluster
            raise UsageError(f"the value of {flag} is empty", f"give {flag} a value, or leave {flag} out")
    if common.get("to_cluster") is not None:
        common = _with_to_cluster(common)
    bootstrap = common["bootstrap"]
    if data is not None and not (bootstrap or common["context"] or common["command_config"] or common["properties"]):
        from pathlib import Path

        from logctl.local.local_nodes import addresses_in

        bootstrap = ",".join(addresses_in(Path(data).absolute()))
        if not bootstrap:
            hint = "start a node with `logctl up`, or name a cluster with -b"
            raise UsageError(f"no broker runs in the data folder {data}", hint)
    return ClusterTarget(
        bootstrap,
        common["context"],
        common["command_config"],
        tuple(common["properties"] or ()),
        services={name: url for name in KINDS if (url := common.get(f"{name}_url"))},
        broker_optional=common["broker_optional"],
    )


def _with_to_cluster(common: dict[str, Any]) -> dict[str, Any]:
    """--to takes precedence over the environment, and is refused beside -b or -C."""

    from logctl.admin.contexts.target import named_cluster

    for name, flag, variable in (("bootstrap", "-b", "LOGCTL_BOOTSTRAP_SERVER"), ("context", "-C", "LOGCTL_CONTEXT")):
        if common[name] and common[name] != os.environ.get(variable):
            raise UsageError(
                f"--to and {flag} both name {common['to_names']}, so they cannot be combined",
                f"give either --to or {flag}, not both",
            )
    named = named_cluster(common["to_cluster"])
    return common | {"bootstrap": named.bootstrap, "context": named.context}


def layout_of(common: dict[str, Any]) -> Layout:
    """The layout that the flags of a listing ask for."""
    columns = tuple(title for title in (common["columns"] or "").split(",") if title.strip())
    return Layout(common["form"], not common["no_headers"], columns, common["sort"] or "")
