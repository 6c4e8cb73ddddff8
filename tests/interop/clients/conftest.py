from support.fixtures.clients import (
    bootstrap,
    cast,
    client,
    engine,
    make_topic,
    nodes,
    pytest_generate_tests,
    topic,
    topic_name,
    writer,
)

__all__ = [
    "bootstrap",
    "cast",
    "client",
    "engine",
    "make_topic",
    "nodes",
    "pytest_generate_tests",
    "topic",
    "topic_name",
    "writer",
]
