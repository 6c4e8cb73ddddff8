"""Chooses between a listing and its overview for people."""

from __future__ import annotations

from logctl.admin.listings.listing import View
from logctl.cli.shell.output import Format, Layout, laid_out, shows_details
from logctl.common.errors import UsageError


def view_to_show(view: View, layout: Layout) -> View:
    """Return the view's overview for a table on a terminal, and for any table that names a column which the view lacks.
    --columns and --no-headers otherwise keep the view, as does a sort by a column which the overview lacks.
    Tables and CSV begin with the view's rows of failures."""
    if view.failure_rows and layout.form in (Format.TABLE, Format.WIDE, Format.CSV):
        view = view._replace(items=[*view.failure_rows, *view.items])
    if view.overview is None or layout.form not in (Format.TABLE, Format.WIDE):
        return view
    has_columns = _has_columns(view, layout)
    if has_columns and (layout.columns or not shows_details(layout)):
        return view
    overview = view.overview(view)
    return overview if _has_columns(overview, layout) or (shows_details(layout) and not has_columns) else view


def _has_columns(view: View, layout: Layout) -> bool:
    """Return whether the view has the columns that --columns, --sort and --filter name."""
    try:
        laid_out(view._replace(items=()), layout._replace(headers=False))
    except UsageError:
        return False
    return True
