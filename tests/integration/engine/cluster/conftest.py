from support.fixtures.cluster import room, same_nodes

__all__ = ["room", "same_nodes"]
