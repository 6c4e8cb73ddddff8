"""Declares what plans can observe and do for nodes, their restarts and the quorum."""

from typing import Final

from logctl.admin.changes.action import action
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.nodes.consequences import departure_consequences, restart_consequences, voter_consequences
from logctl.admin.nodes.decommission import forget_broker, observe_directories, set_aside, stop_node
from logctl.admin.nodes.engine_switch import observe_engines, switch_engine
from logctl.admin.nodes.nodes import observe_brokers
from logctl.admin.nodes.restart import observe_restarts, restart_node
from logctl.admin.nodes.voters import add_voter, observe_voters, remove_voter

# Released plan files may name each action of a decommission under 'broker' or under 'node'.
BROKER_KIND: Final = ResourceKind(
    "broker",
    actions=(forget_broker, action("broker.stop")(stop_node.function), action("broker.set-aside")(set_aside.function)),
    observe=observe_brokers,
    consequences=(departure_consequences,),
    shown_by="node list",
)
VOTER_KIND: Final = ResourceKind(
    "voter",
    actions=(add_voter, remove_voter),
    observe=observe_voters,
    consequences=(voter_consequences,),
    shown_by="cluster quorum",
)
NODE_KIND: Final = ResourceKind(
    "node",
    actions=(stop_node, set_aside, action("node.forget")(forget_broker.function)),
    observe=observe_directories,
    consequences=(departure_consequences,),
    shown_by="node status",
)
RESTART_KIND: Final = ResourceKind(
    "restart", actions=(restart_node,), observe=observe_restarts, consequences=(restart_consequences,), name_ends_at="@"
)
ENGINE_KIND: Final = ResourceKind(
    "engine", actions=(switch_engine,), observe=observe_engines, consequences=(restart_consequences,), name_ends_at="@"
)
