"""Declares what plans can observe and do for leader elections."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.consequences.elections import of_preferred_elections, of_unclean_elections
from logctl.admin.topics.elections import elect, observe_partitions

PARTITION_KIND: Final = ResourceKind(
    "partition",
    actions=(elect,),
    observe=observe_partitions,
    consequences=(of_preferred_elections, of_unclean_elections),
    shown_by="partition list",
)
