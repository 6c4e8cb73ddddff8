"""Ends the event loop of an asyncio client."""

from __future__ import annotations

import asyncio


def close_loop(loop: asyncio.AbstractEventLoop) -> None:
    """Close a stopped loop with its sockets. A transport closes its socket only in the loop's next iteration, and the
    warning about an open socket would fail whichever test runs at the next garbage collection."""
    for transport in list(loop._transports.values()):
        transport.abort()
    loop.run_until_complete(asyncio.sleep(0))
    loop.close()
