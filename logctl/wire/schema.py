"""A field table per message, compiled on first use to straight-line Python for the version at hand.

Theory of operation
-------------------
A message is a class whose body is its field table: one line per field with its wire type and the versions that have it.

    class ListOffsetsRequest(RequestMessage["ListOffsetsResponse"], api_key=2, versions="1-11", flexible="6+"):
        replica_id: int = field(INT32, "0+", default=-1)
        topics: list[ListOffsetsTopic] = field(array(ListOffsetsTopic), "0+")

The metaclass turns the table into slots. `decode` and `encode` ask `codec.py` for the reader or writer of one version,
which is written as source text (nested structs inlined, neighbouring fixed-size fields fused into one struct call),
compiled once and kept on the class. Nothing is compiled at import.

Conventions of the wire (KIP-482): a *flexible* version writes lengths as unsigned varints of length + 1 and ends each
struct with tagged fields; an older version writes int16 or int32 lengths, -1 for null. Unknown tagged fields are
skipped; a tagged field equal to its default is left out. A null struct is 0 in a tagged field, and -1 elsewhere.

Values: integers are int, strings str, identifiers 16 raw bytes. `bytes` and `records` fields decode to slices of the
input buffer (nothing is copied) and encode from anything with a length. Every field has a default, so a constructor
names only the fields that differ.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, ClassVar, Final, NamedTuple, Self

from logctl.wire.field_table import NEW_LIST, NEW_STRUCT, UNSET, Array, Field, Fixed, Sized, StructType, Type
from logctl.wire.primitives import ZERO_UUID, Buffer

NEVER: Final = 1 << 15
"""A version number above every real one: the upper end of "0+" and the lower end of "none"."""


class Versions(NamedTuple):
    """An inclusive range of versions; empty when `lowest` is NEVER."""

    lowest: int
    highest: int

    @classmethod
    def parse(cls, text: str) -> Versions:
        """'3+', '4-18', '7' or 'none'."""
        if text == "none":
            return cls(NEVER, NEVER - 1)
        if text.endswith("+"):
            return cls(int(text[:-1]), NEVER)
        first, _, last = text.partition("-")
        return cls(int(first), int(last or first))

    def __contains__(self, version: object) -> bool:
        return isinstance(version, int) and self.lowest <= version <= self.highest

    def __str__(self) -> str:
        return f"{self.lowest}-{self.highest}" if self.lowest < self.highest else str(self.lowest)


INT8: Final = Fixed("b", 1, 0)
INT16: Final = Fixed("h", 2, 0)
INT32: Final = Fixed("i", 4, 0)
INT64: Final = Fixed("q", 8, 0)
UINT16: Final = Fixed("H", 2, 0)
UINT32: Final = Fixed("I", 4, 0)
FLOAT64: Final = Fixed("d", 8, 0.0)
BOOL: Final = Fixed("?", 1, False)
UUID: Final = Fixed("16s", 16, ZERO_UUID)
STRING: Final = Sized("string", "")
BYTES: Final = Sized("bytes", b"")
ENCODED: Final = Sized("encoded", b"")
"""A struct that is encoded already, and is written without a length. Only for writing."""
RECORDS: Final = Sized("records", None)


def array(element: Type) -> Array:
    """The type of a counted list of `element`."""
    return Array(element)


_NONE: Final = Versions.parse("none")


def field(
    type: Type,  # noqa: A002 - the word of the protocol, and only ever given by position
    versions: str,
    *,
    nullable: str = "none",
    tagged: str = "none",
    tag: int = -1,
    default: Any = UNSET,
) -> Any:
    """Declare a field: its wire type, the versions that carry it, and those where it may be null or is behind a tag."""
    if default is UNSET:
        default = _natural_default(type)
    return Field(type, Versions.parse(versions), Versions.parse(nullable), Versions.parse(tagged), tag, default)


def _natural_default(kind: Type) -> Any:
    if isinstance(kind, Array):
        return NEW_LIST
    if isinstance(kind, StructType):
        return NEW_STRUCT
    assert isinstance(kind, Fixed | Sized)
    return kind.zero


class Struct(metaclass=StructType):
    """A group of fields inside a message. Equal when all fields are."""

    fields: ClassVar[tuple[Field, ...]]

    if TYPE_CHECKING:

        def __init__(self, *values: Any, **named: Any) -> None: ...

    def __eq__(self, other: object) -> bool:
        if type(other) is not type(self):
            return NotImplemented
        return all(getattr(self, entry.name) == getattr(other, entry.name) for entry in self.fields)

    __hash__ = None  # type: ignore[assignment]

    def __repr__(self) -> str:
        values = (f"{entry.name}={_short(getattr(self, entry.name))}" for entry in self.fields)
        return f"{type(self).__name__}({', '.join(values)})"


def _short(value: object) -> str:
    if isinstance(value, bytes | bytearray | memoryview) and len(value) > 32:
        return f"<{len(value)} bytes>"
    return repr(value)


Records = Any
"""Record batches: bytes-like, or anything with a length that the sender can put on the wire; None for none."""

Reader = Callable[[Buffer, int], tuple[Any, int]]
Writer = Callable[[Any], list[Any]]


class Message(Struct):
    """A struct that stands alone on the wire or on disk, with its own versions.

    `api_key` is the API's key, or the record type of a stored record (-1 where there is none).
    """

    api_key: ClassVar[int] = -1
    versions: ClassVar[Versions] = _NONE
    flexible: ClassVar[Versions] = _NONE
    _readers: ClassVar[dict[int, Reader]]
    _writers: ClassVar[dict[int, Writer]]

    def __init_subclass__(cls, *, api_key: int = -1, versions: str = "none", flexible: str = "none") -> None:
        cls.api_key = api_key
        cls.versions = Versions.parse(versions)
        cls.flexible = Versions.parse(flexible)
        cls._readers = {}
        cls._writers = {}

    @classmethod
    def reader(cls, version: int) -> Reader:
        """The compiled reader (buffer, position) -> (message, end). Raises ValueError for an unknown version."""
        reader = cls._readers.get(version)
        if reader is None:
            from logctl.wire.codec import compile_reader

            reader = cls._readers[version] = compile_reader(cls, cls._checked(version), version in cls.flexible)
        return reader

    @classmethod
    def writer(cls, version: int) -> Writer:
        """The compiled writer message -> parts. Raises ValueError for an unknown version."""
        writer = cls._writers.get(version)
        if writer is None:
            from logctl.wire.codec import compile_writer

            writer = cls._writers[version] = compile_writer(cls, cls._checked(version), version in cls.flexible)
        return writer

    @classmethod
    def _checked(cls, version: int) -> int:
        if version not in cls.versions:
            raise ValueError(f"{cls.__name__} has no version {version}")
        return version

    @classmethod
    def decode(cls, buffer: Buffer, version: int, position: int = 0) -> tuple[Self, int]:
        """Read one message from `position`; answers it and where it ended. Raises MalformedMessage."""
        return cls.reader(version)(buffer, position)

    def encode(self, version: int) -> bytes:
        """The message's bytes, without any header."""
        return b"".join(self.writer(version)(self))

    def encode_parts(self, version: int) -> Sequence[Any]:
        """The message as a list of parts in order; `bytes` and `records` values are passed through as they are."""
        return self.writer(version)(self)


class RequestMessage[ResponseT: Message](Message):
    """A message that a broker answers. The type argument gives mypy the class of the response."""

    def __class_getitem__(cls, response: object) -> type[Self]:
        return cls  # a generic alias would compile the response's name at each import
