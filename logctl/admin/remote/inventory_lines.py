"""Words the settings that an inventory lacks as lines for that inventory."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence

from logctl.admin.contexts.inventory import RemoteHost


def inventory_advice(settings: Mapping[str, str], hosts: Sequence[RemoteHost], *, is_for_all: bool) -> Iterator[str]:
    """Yield where to add the settings that the inventory does not give to all of these machines, with the YAML."""
    lacking = {name: text for name, text in settings.items() if any(host.settings.get(name) != text for host in hosts)}
    if lacking:
        place = "node_defaults" if is_for_all else ", ".join(host.name for host in hosts)
        entries = ", ".join(f"{name}: {json.dumps(text)}" for name, text in lacking.items())
        yield f"add to {place} in the inventory: `settings: {{{entries}}}`"
