"""Every read that front ends offer, by noun and verb: its arguments, its listing, and its fact for playbooks.

Theory of operation
-------------------
A read is a function in `catalogue/<noun>.py`, beside the noun's changes, with the same kind of signature after the
session:

    @read(LISTED, example="--owner User:ann")
    def list_(session: Session, *, owner: Annotated[str | None, Argument("Only tokens of this owner.")] = None) -> View:
        '''List delegation tokens.'''

The shell makes a command of it, the dashboard polls it for the rows of a view, and with `fact=` playbooks see it as a
variable. A read that compares each round with earlier rounds (rates, stalled moves) returns a function that reads one
round. A read prints nothing: notes and progress go to `session.front_end`. It need not fetch the cluster id, which the
shell adds to its documents.

With `all_contexts=True` a read gets the option --all-contexts, which calls its function once for each context.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.changes.arguments import Argument, ChangeArgument, fields_of
from logctl.admin.changes.registry import CatalogueEntry, entries_of, find, nouns
from logctl.admin.listings.listing import Listing, View

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.nodes.cluster_view import ClusterView

Poll = Callable[["Session"], View]
"""Reads one round."""
ALL_CONTEXTS: Final = ChangeArgument(
    "all_contexts", bool, Argument("Ask the clusters of all contexts, in parallel."), False, False, False
)


class Narrowing(NamedTuple):
    """Lets a playbook read only the rows that an expression selects by `field`. The field holds a name from the fact
    `names`, and the read takes such names in its `argument`."""

    field: str
    names: str
    argument: str


BY_GROUP: Final = Narrowing("group", "groups", "groups")
BY_TOPIC: Final = Narrowing("topic", "topics", "topics")


class RowsFact(NamedTuple):
    """A playbook variable that holds the rows of a read with `arguments`. `fields`: the TypedDict of an entry;
    `of_row` makes an entry of a row, or a list of entries. A playbook's own variable takes precedence over a fact that
    is not `reserved`. `caveat` gives a warning about the entries, or an empty text. `completed` turns the entries
    into those of `fields`, where that needs further requests."""

    name: str
    fields: type
    of_row: Callable[[Any], Mapping[str, Any] | Sequence[Mapping[str, Any]]] = dict
    reserved: bool = False
    arguments: Mapping[str, Any] = MappingProxyType({})
    caveat: Callable[[list[Any]], str] = lambda entries: ""
    narrowing: Narrowing | None = None
    completed: Callable[[Session, list[Any]], list[Any]] = lambda session, entries: entries


class SnapshotFact(NamedTuple):
    """A playbook variable about brokers or partitions. All of these are made from one snapshot of the cluster, so that
    they agree with each other and a plan can show the effect of its earlier steps. `parts`: what the snapshot must
    hold; None for everything that the health checks need."""

    name: str
    fields: type
    parts: tuple[str, ...] | None
    of_snapshot: Callable[[ClusterView], Any]


class ItemFact(NamedTuple):
    """A playbook variable that holds the field `name` of a read's only item; `fields`: the TypedDict of its entries.
    A playbook's own variable of that name takes precedence.
    `of_item` makes the variable of the whole item instead. `may_be_partial`: unread data does not fail the step."""

    name: str
    fields: type
    of_item: Callable[[Any], Any] | None = None
    may_be_partial: bool = False


class SessionFact(NamedTuple):
    """A playbook variable with data that its read does not print; `of_session` sends the requests. A playbook's own
    variable of that name takes precedence."""

    name: str
    fields: type
    of_session: Callable[[Session], Any]


Fact = RowsFact | SnapshotFact | ItemFact | SessionFact


class Repeat(NamedTuple):
    """How --watch repeats a read: up to a round for which `until` holds, and at `interval` without the option."""

    until: Callable[[View], bool] = lambda view: False
    interval: str | None = None


class RegisteredRead(CatalogueEntry):
    """One read. `example`: what follows the verb in the help's examples, a line each. `watch`: None where the command
    has no --watch. `shares` returns arguments defined elsewhere, which the function takes as `**keywords`."""

    def __init__(
        self,
        function: Callable[..., View | Poll],
        listing: Listing,
        example: str,
        watch: Repeat | None,
        facts: Sequence[Fact],
        shares: Callable[[], Iterable[ChangeArgument]],
        all_contexts: bool,
        **naming: Any,
    ) -> None:
        super().__init__(function, **naming)
        self.listing = listing
        self.example = example
        self.watch = watch
        self.facts = facts
        self._shares = shares
        self._common = (ALL_CONTEXTS,) if all_contexts else ()

    @cached_property
    def fields(self) -> tuple[ChangeArgument, ...]:
        return (*self._shares(), *fields_of(self._function), *self._common)

    def poller(self, arguments: Mapping[str, Any]) -> Poll:
        """A function that reads a round at each call, and remembers what rounds compare. Raises UsageError."""
        given = {field.name: field.default for field in self.fields} | self._checked(arguments)
        if given.pop(ALL_CONTEXTS.name, False):
            from logctl.admin.contexts.all_contexts import AllContexts

            return AllContexts(self.listing, lambda: self._poller(given)).look
        return self._poller(given)

    def _poller(self, given: Mapping[str, Any]) -> Poll:
        monitor: Poll | None = None

        def poll(session: Session) -> View:
            nonlocal monitor
            result: View | Poll = monitor or self._function(session, **given)
            if isinstance(result, View):
                return result
            monitor = result
            return result(session)

        return poll


def read(
    listing: Listing,
    *,
    example: str = "",
    watch: Repeat | None = None,
    fact: Fact | list[Fact] | None = None,
    shares: Callable[[], Iterable[ChangeArgument]] = tuple,
    all_contexts: bool = False,
    verb: str = "",
    aliases: tuple[str, ...] = (),
    actions: str = "",
) -> Callable[[Callable[..., View | Poll]], RegisteredRead]:
    """Register a function of a catalogue module as a read."""
    facts = fact if isinstance(fact, list) else [] if fact is None else [fact]
    return lambda function: RegisteredRead(
        function,
        listing,
        example,
        watch,
        facts,
        shares,
        all_contexts,
        verb=verb,
        aliases=aliases,
        actions=actions,
    )


def arguments_of(noun: str, verb: str, *names: str) -> Callable[[], Iterable[ChangeArgument]]:
    """For `shares`: these arguments of a change, with the same flags and help."""
    return lambda: find(noun, verb).fields_named(*names)


def with_cluster_id(view: View, listing: Listing, session: Session) -> View:
    """Return the view with the cluster id, if its document has that field."""
    if "cluster_id" not in view.extra and listing.also is not None and "cluster_id" in listing.also.__annotations__:
        cluster_id = session.cluster.cluster_id or session.cluster.refresh(session.deadline).cluster_id
        view = view._replace(extra={"cluster_id": cluster_id, **view.extra})
    return view


def find_read(name: str) -> RegisteredRead:
    """The read of a command: 'topic list'."""
    noun, _, verb = name.partition(" ")
    return entries_of(noun, RegisteredRead)[verb]


def reads() -> Iterator[RegisteredRead]:
    """All reads, noun by noun."""
    for noun in nouns():
        yield from entries_of(noun, RegisteredRead).values()
