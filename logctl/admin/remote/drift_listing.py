"""The listing of `node diff`."""

from __future__ import annotations

from typing import Annotated, Final, TypedDict

from logctl.admin.listings.columns import USEFUL, Column, plain
from logctl.admin.listings.listing import Listing


class MachineDifference(TypedDict):
    node: Annotated[str, "name of the machine in the inventory"]
    file: Annotated[
        str,
        "what on the machine differs from the inventory: 'settings' (the node's settings file), "
        "'unit' (its systemd unit) or 'directory' (a log directory that still needs formatting, "
        "or that all local users can enter)",
    ]
    path: Annotated[str, "path of the settings file, systemd unit or log directory that differs from the inventory"]
    line: Annotated[
        int | None,
        "number of the line in the node's settings file or systemd unit that differs from the inventory; "
        "null if there is no such line",
    ]
    name: Annotated[
        str,
        "the setting, systemd unit entry or log directory that differs from the inventory; "
        "'engine' if the machine and the inventory differ in whether the node runs logctl's own broker or "
        "Apache Kafka; '(file)' if a file is missing",
    ]
    machine: Annotated[str | None, "the setting's value on the node's machine, secrets masked; null if not set there"]
    inventory: Annotated[str | None, "the setting's value according to the inventory; null if it gives none"]
    applied: Annotated[
        bool, "whether `logctl node install` would replace the setting's value on the machine with the inventory's"
    ]


def _value(field: str) -> Column:
    return Column(field.upper(), lambda item: item[field], prose=True)


DRIFT: Final = Listing(
    "differences",
    MachineDifference,
    (
        plain("NODE", "node"),
        plain("FILE", "file", spare=USEFUL),
        plain("LINE", "line", spare=USEFUL),
        plain("NAME", "name"),
        _value("machine"),
        _value("inventory"),
        Column("INSTALL", lambda item: "writes" if item["applied"] else "keeps"),
        plain("PATH", "path", wide=True),
    ),
)
