"""A number of unread records, and the words for what that number omits."""

from typing import NamedTuple

from logctl.admin.listings.wording import counted


class UnreadCount(NamedTuple):
    """`known`: the records after the group's offsets. `without_offset`: the records of partitions in which the group
    has no offset; the cluster does not know whether those were read. `unreported`: partitions with an unknown end."""

    known: int = 0
    without_offset: int = 0
    unreported: int = 0

    @property
    def total(self) -> int:
        return self.known + self.without_offset

    @property
    def is_minimum(self) -> bool:
        return bool(self.without_offset or self.unreported)

    def qualified(self, known_text: str) -> str:
        """Extend the words for `known` with what that sum omits: '75 unread' may become 'at least 75 unread, plus 800
        records in partitions without an offset'."""
        if not self.is_minimum:
            return known_text
        parts = [f"at least {known_text}"] if self.known else []
        if self.without_offset:
            parts.append(f"{counted(self.without_offset, 'record')} in partitions without an offset")
        if self.unreported:
            parts.append(f"an unknown number of records in {counted(self.unreported, 'partition')}")
        return ", plus ".join(parts)

    @property
    def text(self) -> str:
        return self.qualified(f"{counted(self.known, 'record')} unread")

    @property
    def lag_text(self) -> str:
        """Return the words that follow 'lag'."""
        text = self.qualified(f"{self.known:,}")
        return f"unknown ({text})" if self.is_minimum and not self.known else text
