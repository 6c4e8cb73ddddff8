"""kafka-broker-api-versions."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from logctl.cli.apache.failures import sentence
from logctl.cli.apache.options import GivenOptions, Misused
from logctl.cli.apache.session import connected

PURPOSE = "This tool helps to retrieve broker version information."
OPTIONS = """
--bootstrap-server <String>  A broker, as HOST:PORT. Required.
--command-config <String>    File of client properties.
--help                       Show this help.
--version                    Show the version.
"""


def run(given: GivenOptions) -> int:
    if "bootstrap-server" not in given:
        raise Misused(PURPOSE)
    with connected(given) as session:
        from logctl.client.capabilities import ask_each, served

        session.cluster.refresh(session.deadline)
        versions_by_node = ask_each(session.cluster, session.deadline)
        for node, versions in sorted(served(versions_by_node.answers).items()):
            broker = session.cluster.brokers[node]
            address, rack = broker.address, "null" if broker.rack is None else broker.rack
            print(f"{address.host}:{address.port} (id: {node} rack: {rack} isFenced: false) -> (")
            print(",\n".join(f"\t{line}" for line in _lines(versions)))
            print(")")
        for node, error in sorted(versions_by_node.missing.items()):
            print(f"{session.cluster.brokers[node].address} (id: {node}) -> ERROR: {sentence(error)}")
    return 0


def _lines(versions: Mapping[int, tuple[int, int]]) -> Iterator[str]:
    """Each API that clients or the broker know: its versions, and the newest that both have."""
    from logctl.client.capabilities import compared, offers

    known = {one.key: one.api for one in offers({0: versions})}
    used = {one.key: one.used for one in compared({0: versions})}
    for key in sorted({*known, *versions}):
        name = f"{known.get(key, 'UNKNOWN')}({key})"
        if key not in versions:
            yield f"{name}: UNSUPPORTED"
            continue
        low, high = versions[key]
        usable = f" [usable: {used[key]}]" if used[key] is not None else " [unusable: node too new]"
        yield f"{name}: {low}{f' to {high}' if high > low else ''}{usable if key in known else ''}"
