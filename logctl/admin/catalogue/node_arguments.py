"""The arguments that changes of nodes share."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated

from logctl.admin.changes.arguments import Argument
from logctl.security.secrets import looks_secret

Data = Annotated[
    str | None,
    Argument(
        "Data folder of the local nodes, as given to `logctl up`. Default: the connected cluster's data folder.",
        "DIR",
    ),
]
Blocking = Annotated[bool, Argument("Restart a node even if that makes partitions unavailable for reads or writes.")]
NodeTimeout = Annotated[
    str | None,
    Argument(
        "Longest wait for a node to restart, and longest time without progress while its replicas catch up. "
        "Default: 10m; for `logctl node restart` of local nodes, a given --timeout.",
        "DURATION",
    ),
]
MachineKafkaHome = Annotated[
    str | None, Argument("The folder on each remote machine in which Apache Kafka is unpacked.", "DIR")
]
RollingData = Annotated[
    str | None,
    Argument(
        "Select the local nodes in this data folder, as given to `logctl up`. Default: the nodes on the machines in "
        "the `nodes` list of the context in use; without such a list, the connected cluster's nodes on this machine.",
        "DIR",
    ),
]
StoredSettings = Annotated[
    Mapping[str, str] | None,
    Argument(
        "Store this setting for the local nodes before they restart.",
        "NAME=VALUE",
        option="-c",
        is_secret_name=looks_secret,
    ),
]
