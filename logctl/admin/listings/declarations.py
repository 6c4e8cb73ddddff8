"""What the listings of mutes and of allowed delays have in common."""

from collections.abc import Mapping
from typing import Annotated, Final, Literal

from logctl.admin.listings.columns import plain

DeclarationScope = Annotated[Literal["cluster", "local"], "cluster: shared with the team; local: on this machine only"]
DeclarationAuthor = Annotated[str | None, "who shared the declaration, by their own statement; null if it is local"]

SCOPE_COLUMNS: Final = (plain("SCOPE", "scope"), plain("BY", "by"))


def scope_remark(item: Mapping[str, object]) -> str:
    """Return the words that end the report of a new declaration."""
    return ", for the whole team" if item["scope"] == "cluster" else ", only for this user on this machine"
