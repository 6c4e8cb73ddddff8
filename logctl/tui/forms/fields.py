"""The fields of a form as data, and the text of their values.

A value that would not survive as plain text (control characters, blanks, separators) is written in the shell's
quotation marks, so a field is harmless to show and still names the exact resource.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from enum import Enum, auto
from typing import Any, Final, NamedTuple

from logctl.admin.changes.arguments import named_values
from logctl.admin.listings.text import neutral
from logctl.common.errors import UsageError
from logctl.common.system import posix_shell
from logctl.security.secret_sources import is_reference
from logctl.security.secrets import Secret, looks_secret
from logctl.tui.widgets.styled import Line

FieldValues = Mapping[str, Any]

LAST_COMMA: Final = r",$"
ANY_COMMA: Final = r","
COMMA_BEFORE_TOPIC: Final = r",(?![0-9]+(?:,|$))"
COMMA_BEFORE_USER: Final = r",(?=User:|$)"
"""Which commas separate the values of a list. Blanks always do."""

_SECRET_PAIR: Final = re.compile(r"""([^\s='"]+)=((?:'[^']*'?|"[^"]*"?|\S)*)""")
_QUOTED_PAIR: Final = re.compile(r"""(?<!\S)['"]([^\s='"]+)=([^'"]*)""")

SecretTest = Callable[[str, str], bool]
"""(name, value): whether a pair is masked."""


def has_secret_name(name: str, value: str) -> bool:
    return looks_secret(name)


class FieldKind(Enum):
    """With the type of the value."""

    TEXT = auto()
    """A str; None while the field is empty."""
    SECRET = auto()
    """As TEXT, but masked and taken exactly as typed."""
    LIST = auto()
    """A tuple of texts."""
    PAIRS = auto()
    """A tuple of texts NAME=VALUE."""
    SWITCH = auto()
    """A bool."""
    CHOICE = auto()
    """A key of `options`."""
    TOGGLES = auto()
    """A tuple of keys of `options`, in the order in which they were switched on."""


class FormField(NamedTuple):
    """`options`: value -> label. `names`: the kind of names that complete the text (`names.py`). `note`: shown beside
    the value. `is_extra`: shown only with all options. `is_selected`: typing replaces the text."""

    name: str
    label: str
    kind: FieldKind = FieldKind.TEXT
    help: str = ""
    placeholder: str = ""
    options: Mapping[str, str] = {}
    names: str = ""
    comma: str = LAST_COMMA
    note: Line = ()
    is_hidden: bool = False
    is_extra: bool = False
    is_selected: bool = False
    is_secret_pair: SecretTest = has_secret_name

    @property
    def is_list(self) -> bool:
        return self.kind in (FieldKind.LIST, FieldKind.PAIRS)

    @property
    def empty(self) -> Any:
        if self.kind is FieldKind.CHOICE:
            return next(iter(self.options))
        return (
            () if self.is_list or self.kind is FieldKind.TOGGLES else False if self.kind is FieldKind.SWITCH else None
        )

    def text_of(self, value: Any) -> str:
        if value is None:
            return ""
        if self.kind is FieldKind.SECRET:
            return str(value)
        return " ".join(map(self.spelt, value)) if self.is_list else self.spelt(str(value))

    def spelt(self, word: str) -> str:
        """One value as `read` takes it back."""
        if self.is_list:
            is_plain = not re.search(rf"""[\s'"]|{self.comma}""", word)
        else:
            is_plain = word == word.strip() and not word.startswith(("'", "$'"))
        if is_plain and word and neutral(word) == word:
            return word
        quoted = posix_shell.quote(word)
        return f"'{word}'" if quoted == word else quoted

    def read(self, text: str) -> Any:
        """The value of a typed text. Raises UsageError."""
        if self.kind is FieldKind.SECRET:
            return text or None
        if self.is_list:
            return tuple(value for word in posix_shell.quoted_words(text) for value in self._values_in(word))
        text = text.strip()
        if text.startswith(("'", "$'")):
            return " ".join(posix_shell.split(text))
        return text or None

    def _values_in(self, word: str) -> list[str]:
        if "'" in word or '"' in word:
            return [posix_shell.unquote(word.removesuffix(","))]
        return [value for value in re.split(self.comma, word) if value]

    def last_word(self, text: str) -> str:
        """The value that is being typed at the end of the text."""
        return re.split(rf"\s|{self.comma}", text)[-1] if self.is_list else text


class FieldProblem(UsageError):
    """The value of a field is missing or wrong."""

    def __init__(self, field: str, message: str) -> None:
        super().__init__(message)
        self.field = field


def texts_of(given: Any) -> tuple[str, ...]:
    """An argument that takes several values or pairs, as the value of its field."""
    if isinstance(given, Mapping):
        return tuple(
            f"{name}={value.reveal() if isinstance(value, Secret) else value}" for name, value in given.items()
        )
    return () if given is None else tuple(map(str, given)) if isinstance(given, list | tuple) else (str(given),)


def text_or_none(given: Any) -> str | None:
    return None if given is None else given.reveal() if isinstance(given, Secret) else str(given)


def pairs_of(
    texts: Sequence[str], form: str = "NAME=VALUE", is_secret: SecretTest = has_secret_name
) -> dict[str, str | Secret]:
    """The argument of a PAIRS field. A typed secret stays out of the shell command and the journal. Raises
    UsageError."""
    return {
        name: Secret(value) if value and is_secret(name, value) and not is_reference(value) else value
        for name, value in named_values(texts, "", form).items()
    }


def mask_secrets(text: str, is_secret: SecretTest = has_secret_name) -> str:
    """The text of a PAIRS field with a dot for each character of a secret."""

    def masked(found: re.Match[str]) -> str:
        if not is_secret(found[1], found[2].strip("'\"")) or is_reference(found[2]):
            return found[0]
        return found[0][: found.start(2) - found.start()] + "•" * len(found[2])

    return _SECRET_PAIR.sub(masked, _QUOTED_PAIR.sub(masked, text))
