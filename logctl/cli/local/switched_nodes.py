"""Starting the nodes of a data folder in which nodes have changed their engine (`local/node_engines.py`)."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from logctl.local import start_options
from logctl.local.apache.engine import have_artifacts, log_to_files
from logctl.local.engine_choice import with_tier
from logctl.local.node_engines import engine_of, load_engines

if TYPE_CHECKING:
    from logctl.local.apache.cluster import ApacheNodes
    from logctl.local.bundled.engine import NodeStart


def apache_nodes_of(folder: Path, starts: Sequence[NodeStart], log_format: str, *, detach: bool) -> ApacheNodes:
    """Ready to be started. Raises LogctlError when Apache Kafka cannot run them."""
    from logctl.local.apache import layout
    from logctl.local.apache.by_config import ByConfig, NodeConfigs
    from logctl.local.apache.cluster import ApacheNodes
    from logctl.local.apache.translation import for_apache

    engines, heap = load_engines(folder), start_options.load(folder).heap
    if engine_of(folder) == "apache" and (laid := layout.load(folder)) is not None:
        engines = engines if engines.kafka_version else engines.with_kafka(laid.version, laid.kafka_home)
    configs = [
        with_tier(ByConfig.checked(for_apache(start.settings), engines.kafka_version, engines.kafka_home, heap))
        for start in starts
    ]
    first = configs[0]
    have_artifacts(first.version, first.kafka_home)
    by_member = {config.members[0]: config for config in configs}
    plan = NodeConfigs(by_member, first.cluster_id, first.version, not detach)
    log_event = log_to_files(folder, [start.node_id for start in starts], log_format)
    return ApacheNodes(folder, plan, log_event, logs_to_files=True)
