from support.fixtures.clients import cast
from support.fixtures.cluster import room, same_nodes

__all__ = ["cast", "room", "same_nodes"]
