"""Sockets of a node: the event loop, connections of clients and to other nodes, and their limits."""
