"""`logctl up --nodes N` on the data folder of a single node: it becomes the first of several.

Theory of operation
-------------------
A single node has no listener for other nodes, and is the only voter of its quorum. In this order, so that the same
command, and any later `logctl up`, goes on wherever it was cut short:

    stop         node 1, when it runs in the background. Until nodes.json is written it is a single node
    options.json the settings that nodes cannot share become those of node 1
    nodes.json   names all nodes, and that votes are still to be given (`growing`). From here on node 1 has a listener
                 for the others, and leads the quorum alone: controller.quorum.voters names it
    start        node 1 first, which serves again at once; then the others, which follow without a vote
    vote         the metadata log names the voters (kraft.version 1), then each node gets its vote (`give_votes`)
    nodes.json   no node has fixed voters any more: one that loses its directory finds the quorum by asking
"""

from __future__ import annotations

from pathlib import Path

from logctl.common.errors import Declined, OperationFailed, UsageError
from logctl.common.node_description import LocalNode
from logctl.local import local_nodes
from logctl.local.local_cluster import ClusterLayout, identity_of
from logctl.local.node_settings import ADVERTISED, OF_ONE_NODE
from logctl.local.start_flags import DEFAULT_PORT, StartChoice, StartFlags, refuse_other_port
from logctl.local.start_options import StartOptions, load, save


def single_node(folder: Path) -> LocalNode | None:
    """The node of a folder that holds a single one of the bundled engine."""
    found = local_nodes.nodes_in(folder)
    alone = len(found) == 1 and Path(found[0].log_dir) == local_nodes.log_dir_of(folder, 1) and found[0].node_id == 1
    return found[0] if alone else None


def options_of_first(folder: Path, node: LocalNode, flags: StartFlags, chosen: StartChoice) -> tuple[int, StartChoice]:
    """The port of the node that was alone, 0 for any, and the options of all nodes. Raises UsageError and Declined."""
    if "listeners" in chosen.options.settings:
        raise UsageError(
            "the broker setting `listeners` cannot be used with several nodes, because each node needs its own address",
            "remove the setting `listeners` with `--unset listeners`, and give the first node's port with --port",
        )
    port = chosen.options.port or DEFAULT_PORT
    if node.is_running:
        if node.diary is None or not node.addresses:
            raise Declined(
                f"node {node.node_id} runs in the foreground (process {node.pid}), but adding nodes needs a restart "
                "of this node in the background, as part of a multi-node cluster",
                "stop the foreground node with Ctrl-C in its terminal, then repeat this command",
            )
        port = int(node.addresses[0].rpartition(":")[2])
        refuse_other_port(folder, flags.port, port)
    elif flags.port is not None:
        port = flags.port
    return port, chosen._replace(options=_options_of_several(chosen.options, chosen.given & {ADVERTISED}))


def keep_settings_of_first(folder: Path) -> None:
    """Store them as those of node 1 before there are others. A single node takes them from there too."""
    save(folder, _options_of_several(load(folder)))


def _options_of_several(options: StartOptions, for_all: frozenset[str] = frozenset()) -> StartOptions:
    """Return the options with the settings of one node as those of the first node, except `for_all`."""
    own = {name: text for name, text in options.settings.items() if name in OF_ONE_NODE - for_all}
    shared = {name: text for name, text in options.settings.items() if name not in own}
    return options._replace(settings=shared).with_settings_of(1, own)


def refuse_lost_quorum(folder: Path, layout: ClusterLayout) -> None:
    """Raises OperationFailed when the directory of the only voter is gone: a new one would begin another cluster."""
    fixed = [member.node_id for member in layout.members if not member.joined]
    if layout.growing and len(fixed) == 1 and identity_of(local_nodes.log_dir_of(folder, fixed[0])) is None:
        raise OperationFailed(
            f"the log directory {local_nodes.log_dir_of(folder, fixed[0])}, which held the only copy of the "
            "cluster's metadata, is missing",
            "restore the log directory from a backup, or start a new cluster in another --data folder",
        )
