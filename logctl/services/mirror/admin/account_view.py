"""`mirror account`: every item of a mirror's source."""

from __future__ import annotations

from logctl.admin.contexts.session import Session
from logctl.admin.listings.listing import View
from logctl.common.errors import UsageError
from logctl.services.mirror.admin.account import mirror_account
from logctl.services.mirror.admin.account_listing import SOURCE_ACCOUNT
from logctl.services.mirror.admin.account_report import account_lines, account_summary, listed_item
from logctl.services.mirror.admin.finding import find_mirror, kept_source


def list_account(
    session: Session, name: str | None, source: str | None, kind: str | None, status: str | None, is_source_lost: bool
) -> View:
    if source is not None and is_source_lost:
        raise UsageError("--from cannot be combined with --source-lost", "leave out --from or --source-lost")
    mirror = find_mirror(session, name)
    account = mirror_account(
        session, mirror, None if is_source_lost else kept_source(session, mirror.definition, source)
    )
    for line in account_lines(account, None):
        session.front_end.note(line)
    if account.omitted:
        session.front_end.note("a stored account counts the copied and the excluded items, but does not name them")
    items = [item for item in account.items if kind in (None, item.kind) and status in (None, item.account_class)]
    return SOURCE_ACCOUNT.view(list(map(listed_item, items)), **account_summary(account, mirror.name))
