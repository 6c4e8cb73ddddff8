"""Drift: values that logctl applied, and that another change has altered since."""

from __future__ import annotations

from enum import StrEnum
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from logctl.admin.changes.snapshot import Resource

EXISTENCE: Final = "exists"
"""The field that is set while a resource exists."""
PASSWORD: Final = "password"
"""The field of a user whose password an operator has set."""
ITERATIONS: Final = "iterations"
"""The field of a user's SCRAM iterations, which no apply records."""
LATEST_VERSION: Final = "latest_version"
"""The field of a subject's latest version, which no apply records."""
LASTING_KINDS: Final = ("topic", "acl", "quota", "user", "replicas", "tier")
"""The kinds of resources on brokers that stay as they were set, unlike offsets and leaders."""


class OnDrift(StrEnum):
    KEEP = "keep"
    REFUSE = "refuse"
    REVERT = "revert"


class Author(NamedTuple):
    """The journalled change that has set a value."""

    id: str
    by: str
    at: str
    login: str | None = None
    broken_rules: tuple[str, ...] = ()
    """The rules that the change has overridden."""


class Difference(NamedTuple):
    """A field whose value in the cluster differs from the state files of `owner`; None stands for no value. `where` is
    the position of the resource's declaration."""

    resource: Resource
    field: str
    present: str | None
    declared: str | None
    owner: str = ""
    where: str = ""
    author: Author | None = None
    declaration: str = ""
    """For an undeclared resource, the YAML that would declare the resource."""
    is_edited: bool = False
    """The file has changed too since the last apply."""
    is_dropped: bool = False
    """The edit removes a field that the files once declared."""
    is_chosen: bool = False
    """--revert-drift names the resource."""
    is_added: bool = False
    """The field was added, and the apply leaves the field alone."""
    is_kept: bool = False
    """The plan leaves this drift. The plan reverts all other drift."""
    is_recreated: bool = False
    """The topic was deleted and created again since the last apply. `author` has deleted the topic."""
    is_restored: bool = False
    """A restore has created the topic, with fewer partitions than were applied."""
    apply_command: str = ""
    """In a drift check, the `state apply` command that reverts this drift when --revert-drift is added."""
