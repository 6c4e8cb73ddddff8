"""The listing of `node diff`."""

from __future__ import annotations

from typing import Annotated, Final, TypedDict

from logctl.admin.listings.columns import USEFUL, Column, plain
from logctl.admin.listings.listing import Listing


class MachineDifference(TypedDict):
    node: Annotated[str, "name of the machine in the inventory"]
    file: Annotated[str, "what differs: 'settings' file, systemd 'unit', or an unformatted log 'directory'"]
    path: Annotated[str, "path of the differing file on the machine"]
    line: Annotated[int | None, "number of the differing line in the machine's file; null if the file lacks the line"]
    name: Annotated[
        str, "the setting, systemd unit entry or log directory that differs, or 'engine'; '(file)' for a missing file"
    ]
    machine: Annotated[str | None, "the setting's value on the machine, with secrets masked; null if not set there"]
    inventory: Annotated[str | None, "the setting's value according to the inventory; null if it gives none"]
    applied: Annotated[bool, "whether `logctl node install` would change the machine to match the inventory"]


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
