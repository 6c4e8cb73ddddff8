"""Contexts: named clusters with their client properties and guards, in one file of the user's.

`$XDG_CONFIG_HOME/logctl/contexts.yaml` (by default below `~/.config`):

    current: prod                                  # taken when no cluster is named
    contexts:
      prod:
        bootstrap_servers: [kafka-1:9092, kafka-2:9092]    # or one text with commas
        command_config: /etc/kafka/admin.properties        # read first; `properties` win over it
        properties: {security.protocol: SASL_SSL, sasl.password: "keyring:logctl/ann"}
        cluster_id: 4L6g3nShT-eMCtK--X86sw         # another cluster at the address is not changed
        colour: red                                # of the name, where it is shown
        guard: type-name                           # none, confirm, type-name, read-only
        rules: /etc/logctl/prod-rules.yaml         # the site's rules (admin/rules)
        backup_store: s3://backups/prod            # topics are saved there before a deletion
        nodes: {kafka-1: {host: 10.0.0.1}}         # the machines of its nodes (inventory.py)
        ssh: ops@bastion                           # or `proxy`; also `address_map` (routes.py)

Only its owner can read the file (0600 in a folder of 0700). It is replaced atomically, and refused when others could
have written it, or could read a secret in it. It is read strictly: a duplicate or an unknown field is named with its
line, because a guard with a typing mistake guards nothing. Values are text, whatever YAML would make of them.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Final, NamedTuple

from logctl.common.atomic_write import atomic_write
from logctl.common.errors import UsageError
from logctl.common.files.sizes import DOCUMENT_MAX_BYTES, read_stream
from logctl.common.system import shell_words
from logctl.common.system.files import mode_for_others
from logctl.common.system.folders import NoHome, config_home
from logctl.common.system.locks import locked
from logctl.common.system.private_folders import make_private_folder

GUARDS: Final = ("none", "confirm", "type-name", "read-only")
COLOURS: Final = ("red", "green", "yellow", "blue", "magenta", "cyan", "white")
_NAME: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,62}")
_OLD_HEADER: Final = "# Written by `logctl context`, which does not keep comments.\n"


class Context(NamedTuple):
    """One cluster. `properties` are text by Apache's or librdkafka's names."""

    name: str
    bootstrap_servers: str | None = None
    properties: Mapping[str, str] = {}
    command_config: str | None = None
    cluster_id: str | None = None
    colour: str | None = None
    guard: str = "none"
    node_defaults: Mapping[str, Any] = {}
    nodes: Mapping[str, Mapping[str, Any]] = {}
    ssh: str | None = None
    proxy: str | None = None
    proxy_password: str | None = None
    address_map: Mapping[str, str] = {}
    rules: str | None = None
    backup_store: str | None = None

    @property
    def rules_path(self) -> str:
        """Return the path of the rules file, or ''. A relative path starts at the folder of the contexts file."""
        return str(path().parent / os.path.expanduser(self.rules)) if self.rules else ""

    @property
    def route_options(self) -> str:
        """Return the route as options of `context add`, without the proxy's password; empty for direct connections."""
        options = [("--ssh", self.ssh), ("--proxy", self.proxy)]
        options += [("--map-address", "=".join(pair)) for pair in self.address_map.items()]
        return " ".join(f"{option} {shell_words.quote(value)}" for option, value in options if value)


_KNOWN: Final[dict[str, tuple[str, ...]]] = {
    **{field: () for field in Context._fields if field != "name"},
    "colour": COLOURS,
    "guard": GUARDS,
}


class Contexts(NamedTuple):
    """All of them by name, in the file's order, and which one is taken when none is named."""

    current: str | None = None
    contexts: Mapping[str, Context] = {}

    def named(self, name: str) -> Context:
        """Raises UsageError for a context that there is not, naming those near it."""
        if name in self.contexts:
            return self.contexts[name]
        from difflib import get_close_matches

        near = get_close_matches(name, self.contexts, 3)
        guess = f"did you mean the context {' or '.join(near)}?"
        hint = guess if near else "run `logctl context list` to list the contexts"
        raise UsageError(f"there is no context {name}", hint)

    def with_context(self, context: Context) -> Contexts:
        return self._replace(contexts={**self.contexts, context.name: context})

    def with_current(self, name: str) -> Contexts:
        return self._replace(current=self.named(name).name)

    def without(self, name: str) -> Contexts:
        self.named(name)
        left = {other: context for other, context in self.contexts.items() if other != name}
        return Contexts(None if self.current == name else self.current, left)


def path() -> Path:
    """Raises NoHome."""
    return config_home() / "contexts.yaml"


def site_folder(cluster_id: str) -> Path:
    """Holds the CA and the first user's login of a cluster from `node install --secure`. Raises NoHome."""
    return config_home() / "sites" / re.sub(r"[^\w-]", "_", cluster_id)


def command_config_of(context: Context) -> str | None:
    """The context's file of client properties. An inventory without a login of its own uses that of its site."""
    if context.command_config or "security.protocol" in context.properties:
        return context.command_config
    if not (context.nodes and context.cluster_id):
        return None
    login = site_folder(context.cluster_id) / "tls" / "admin.properties"
    return str(login) if os.path.exists(login) else None


def there_are_some() -> bool:
    """Whether the file exists, without reading it."""
    try:
        return path().exists()
    except NoHome:
        return False


def routed_contexts() -> set[str]:
    """Return the contexts with a route. Their addresses may be those of another cluster on this machine."""
    return {name for name, context in load().contexts.items() if context.route_options}


def check_name(name: str) -> str:
    """Raises UsageError for what cannot be the name of a context."""
    if not _NAME.fullmatch(name):
        hint = "use only letters, digits, '.', '_' and '-' in a context name"
        raise UsageError(f"{name!r} cannot be the name of a context", hint)
    return name


# -- the file ----------------------------------------------------------------------------------------------------------


def load() -> Contexts:
    """The contexts of the file; none when there is no file. Raises UsageError naming file, line and field."""
    try:
        place = path()
    except NoHome:
        return Contexts()
    try:
        with open(place, "rb") as file:
            status = os.fstat(file.fileno())
            data = read_stream(file, str(place), DOCUMENT_MAX_BYTES)
    except FileNotFoundError:
        return Contexts()
    except OSError as error:
        raise UsageError(f"contexts file {place} cannot be read: {(error.strerror or str(error)).lower()}") from None
    from logctl.common.files.text import decoded_document

    contexts = _parsed(decoded_document(data, str(place)), place)
    _refuse_shared(contexts, place, mode_for_others(status))
    return contexts


def _parsed(text: str, place: Path) -> Contexts:
    from logctl.admin.contexts.context_file import parse

    current, found = parse(text, str(place), _KNOWN)
    return Contexts(current, {name: Context(check_name(name), **fields) for name, fields in found.items()})


def _refuse_shared(contexts: Contexts, place: Path, mode: int) -> None:
    if mode & 0o022:
        raise UsageError(
            f"other users can write {place}, and so could redirect your commands to another cluster", _chmod(place)
        )
    if mode & 0o044 and any(_holds_secret(context) for context in contexts.contexts.values()):
        raise UsageError(f"{place} holds a secret, and other users can read the file", _chmod(place))


def _holds_secret(context: Context) -> bool:
    from logctl.admin.contexts.properties import holds_secret

    values = {**context.properties, "proxy.password": context.proxy_password or ""}
    return any(holds_secret(name, value) for name, value in values.items())


def _chmod(place: Path) -> str:
    return f"run: chmod 600 {shell_words.quote(str(place))}"


def update_contexts(change: Callable[[Contexts], Contexts]) -> tuple[Contexts, Contexts]:
    """Apply `change` to the file's contexts under a lock, and return them before and after. The file is written only
    if they differ. Raises UsageError."""
    place = path()
    try:
        make_private_folder(place.parent)
        if mode_for_others(place.parent.stat()) & 0o022:
            place.parent.chmod(0o700)
        with locked(place.with_suffix(".lock")):
            before = load()
            if (after := change(before)) != before:
                _save(before, after, place)
            return before, after
    except OSError as error:
        reason = (error.strerror or str(error)).lower()
        raise UsageError(f"contexts file {place} cannot be written: {reason}") from None


def _save(before: Contexts, after: Contexts, place: Path) -> None:
    """Write the differences into the file's text. Raises UsageError if other entries would change too."""
    import yaml

    from logctl.common.files.text import decoded_document
    from logctl.common.files.yaml_edits import with_changes

    data = place.read_bytes() if place.exists() else b""
    text = decoded_document(data, str(place)).removeprefix(_OLD_HEADER)
    # As plain lists and dictionaries, and by the same rules as a file that is read.
    old, new = (yaml.safe_load(yaml.safe_dump(_document(state), sort_keys=False)) for state in (before, after))
    try:
        text = with_changes(text, old, new)
        is_right = _parsed(text, place) == _parsed(yaml.safe_dump(new), place)
    except ValueError, UsageError:
        is_right = False
    if not is_right:
        hint = "edit the file by hand; the entry may be shared through a YAML anchor"
        raise UsageError(f"contexts file {place} was not changed, because other entries would change too", hint)
    text = text.replace("\n", "\r\n") if b"\r\n" in data else text
    # The file may be a link into a folder that is kept elsewhere.
    atomic_write(place.resolve(), text, 0o600, durable=True)


def _document(contexts: Contexts) -> dict[str, Any]:
    named = {name: _fields(context) for name, context in contexts.contexts.items()}
    return ({"current": contexts.current} if contexts.current else {}) | {"contexts": named}


def _fields(context: Context) -> dict[str, Any]:
    fields = context._asdict()
    del fields["name"]
    if context.guard == "none":
        del fields["guard"]
    return {name: dict(value) if isinstance(value, Mapping) else value for name, value in fields.items() if value}
