"""The course of a command that reads a cluster and shows a listing, whichever parser has read its flags."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.listings.listing import Listing, View
from logctl.cli.shell import output
from logctl.cli.shell.common_flags import layout_of, target_of
from logctl.cli.shell.exits import Exit

if TYPE_CHECKING:
    from logctl.admin.catalogue.read_registry import Poll, RegisteredRead
    from logctl.admin.contexts.session import Session

_EXIT_CODES: Final = {"ok": Exit.DONE, "failed": Exit.REFUSED, "pending": Exit.UNKNOWN, "differs": Exit.CHANGES}


def show_listing(
    common: dict[str, Any], begin: Callable[[Session], Poll], until: Callable[[View], bool] = lambda view: False
) -> int:
    """Connect, show the listing once or as --watch says, and return the exit code. `common`: the common flags."""
    from logctl.cli.shell.session import connected

    layout = layout_of(common)
    with connected(target_of(common), common["timeout"]) as session:
        if common.get("watch"):
            from logctl.cli.shell.watch import watch

            session = session._replace(watched=True)
            look = begin(session)
            return watch(lambda: look(session.renewed()), layout, common["watch"], until)
        view = begin(session)(session)
        output.lay_out(view, layout)
    output.finish(view.errors)
    return view.code


def poll_of(read: RegisteredRead, arguments: Mapping[str, Any]) -> Poll:
    """Return the function that reads a round for the shell. Raises UsageError."""
    poll = read.poller(arguments)
    return lambda session: _completed(poll(session), read.listing, session)


def _completed(view: View, listing: Listing, session: Session) -> View:
    """The view with its exit code, and with the cluster id where its document has that field."""
    if "cluster_id" not in view.extra and listing.also is not None and "cluster_id" in listing.also.__annotations__:
        cluster_id = session.cluster.cluster_id or session.cluster.refresh(session.deadline).cluster_id
        view = view._replace(extra={"cluster_id": cluster_id, **view.extra})
    return view._replace(code=_EXIT_CODES[view.outcome])
