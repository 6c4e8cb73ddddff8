"""Messages while a broker throttles a command by a quota (KIP-219)."""

from __future__ import annotations

from collections.abc import Callable

from logctl.admin.listings.units import duration_text
from logctl.cli.shell import output
from logctl.client.connection.link import Address


def announcer(
    progress: output.Progress | None = None, so_far: Callable[[], str] | None = None
) -> Callable[[Address, float], None]:
    """Return a callback for `Client.on_throttle` that prints a line when a broker first throttles. Where `progress` is
    shown, it counts the seconds down, after the text of `so_far`."""
    announced: set[Address] = set()

    def announce(address: Address, wait_s: float) -> None:
        if address not in announced:
            announced.add(address)
            if progress is not None:
                progress.clear()
            output.note(f"throttled: a quota on broker {address} delays this client by {duration_text(wait_s * 1000)}")
        elif progress is not None and progress.due():
            before = f"{so_far()}, " if so_far is not None else ""
            progress.show_line(f"{before}throttled by a broker quota for another {duration_text(wait_s * 1000)}")

    return announce
