"""Makes the certificates, the logins and the context of a secured data folder (`local/secured_folder.py`)."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

from logctl.common.errors import OperationFailed, UsageError
from logctl.local import local_nodes
from logctl.local.secured_folder import ADMIN, admin_properties, login_properties, make_private, requires_logins
from logctl.security.secrets import Secret

if TYPE_CHECKING:
    from logctl.admin.contexts.contexts import Context, Contexts

CERTIFICATE_DAYS: Final = 825


def make_files(folder: Path) -> None:
    """Create the certificates and the first user's properties, as far as they are missing. Raises LogctlError."""
    from logctl.admin.nodes.certificates import WantedCertificate, make

    wanted = [WantedCertificate("node", ("localhost", "127.0.0.1", "::1"))]
    make(admin_properties(folder).parent, wanted, CERTIFICATE_DAYS, replace=False)
    make_admin(folder)


def make_admin(folder: Path) -> None:
    """Write the first user's properties with a new password, unless they exist. Raises OperationFailed."""
    if not admin_properties(folder).exists():
        write_login(folder, ADMIN, new_password())
    make_private(folder)


def new_password() -> Secret:
    from secrets import token_urlsafe

    return Secret(token_urlsafe(24))


def write_login(folder: Path, user: str, password: Secret) -> None:
    """Write the client properties of a SCRAM user. Raises OperationFailed."""
    from logctl.security.sasl.jaas import SCRAM_MODULE

    path = login_properties(folder, user)
    lines = (
        "security.protocol=SASL_SSL",
        "ssl.truststore.type=PEM",
        f"ssl.truststore.location={path.with_name('ca.pem').as_posix()}",
        "sasl.mechanism=SCRAM-SHA-512",
        f'sasl.jaas.config={SCRAM_MODULE} required username="{user}" password="{password.reveal()}";',
    )
    try:
        local_nodes.write_private(path, "".join(f"{line}\n" for line in lines))
    except OSError as error:
        raise OperationFailed(f"the client properties file {path} cannot be written: {error.strerror}") from None


def save_context(folder: Path, addresses: Sequence[str]) -> None:
    """Make the folder's context, or update its addresses and logins. A context of that name which reached the folder's
    nodes without a login gets the login. Raises UsageError."""
    from logctl.admin.contexts.contexts import Context, check_name, update_contexts

    name, path = check_name(folder.name), str(admin_properties(folder))
    everywhere = [address for node in local_nodes.nodes_in(folder) for address in node.addresses] or addresses

    def saved(contexts: Contexts) -> Contexts:
        context = contexts.contexts.get(name, Context(name, command_config=path))
        if _names_only(context, everywhere) and not (context.command_config or _has_security(context)):
            context = context._replace(command_config=path)
        if not context.command_config or Path(context.command_config).resolve() != Path(path).resolve():
            raise UsageError(f"a context named {name} already exists for another cluster")
        # The folder may have been made anew, with another cluster id and without the services' logins.
        kept = {key: value for key, value in context.properties.items() if not value.startswith(f"file:{folder}/")}
        context = context._replace(bootstrap_servers=",".join(everywhere), cluster_id=None, properties=kept)
        return contexts.with_context(_with_logins(context, folder))._replace(current=contexts.current or name)

    update_contexts(saved)


def _has_security(context: Context) -> bool:
    return any(name.startswith(("security.", "sasl.", "ssl.")) for name in context.properties)


def _names_only(context: Context, addresses: Collection[str]) -> bool:
    """Return whether a context connects directly, and only to some of these addresses on this machine."""
    if context.ssh or context.proxy or context.address_map or not context.bootstrap_servers:
        return False
    named = context.bootstrap_servers.replace("localhost:", "127.0.0.1:").split(",")
    return all(address.strip() in addresses for address in named)


def complete_contexts(addresses: Sequence[str]) -> list[str]:
    """Give all addresses of a grown cluster to the contexts that have only some, and return their names. Raises
    UsageError."""
    from logctl.admin.contexts.contexts import there_are_some, update_contexts

    def completed(contexts: Contexts) -> Contexts:
        for context in list(contexts.contexts.values()):
            if _names_only(context, addresses):
                contexts = contexts.with_context(context._replace(bootstrap_servers=",".join(addresses)))
        return contexts

    if not there_are_some():
        return []
    before, after = update_contexts(completed)
    return [name for name, context in after.contexts.items() if context != before.contexts[name]]


def move_contexts(folder: Path, former: Path) -> None:
    """Point the contexts that use a moved folder's files at the new path. The original of a copy keeps its contexts.
    Raises UsageError."""
    from logctl.admin.contexts.contexts import there_are_some, update_contexts

    def followed(text: str, prefix: str = "") -> str:
        for old in (f"{prefix}{former}/", f"{prefix}{former.resolve()}/"):
            if text.startswith(old):
                return f"{prefix}{folder}/{text.removeprefix(old)}"
        return text

    def moved(contexts: Contexts) -> Contexts:
        for context in list(contexts.contexts.values()):
            login = context.command_config and followed(context.command_config)
            properties = {name: followed(followed(text), "file:") for name, text in context.properties.items()}
            contexts = contexts.with_context(context._replace(command_config=login, properties=properties))
        return contexts

    if not admin_properties(former).exists() and there_are_some():
        update_contexts(moved)


def required_context(folder: Path) -> str | None:
    """Return the name of a context with the first user's login, if the folder's nodes admit no client without a login.
    The current context comes first. Raises UsageError."""
    if not requires_logins(folder):
        return None
    from logctl.admin.contexts.contexts import load

    known, path = load(), admin_properties(folder).resolve()
    names = [
        name
        for name, one in known.contexts.items()
        if one.command_config and Path(one.command_config).resolve() == path
    ]
    return next((name for name in (known.current, folder.name, *names) if name in names), None)


def add_service_logins(folder: Path) -> bool:
    """Give the logins of the folder's services to the contexts that have its first user's login, and return whether
    there is such a context. Raises UsageError."""
    from logctl.admin.contexts.contexts import update_contexts

    path = str(admin_properties(folder))

    def with_logins(contexts: Contexts) -> Contexts:
        own = [context for context in contexts.contexts.values() if context.command_config == path]
        for context in own:
            contexts = contexts.with_context(_with_logins(context, folder))
        return contexts

    _, after = update_contexts(with_logins)
    return any(context.command_config == path for context in after.contexts.values())


def _with_logins(context: Context, folder: Path) -> Context:
    """Return the context with references to the folder's login files, for the services whose URL it leaves open."""
    from logctl.admin.contexts.service_kinds import KINDS
    from logctl.admin.contexts.services import LOGIN
    from logctl.local.folder_logins import login_file

    kinds = (kind for kind in KINDS.values() if f"{kind.prefix}url" not in context.properties)
    files = {kind.prefix + LOGIN: login_file(folder, kind.name) for kind in kinds}
    logins = {name: f"file:{file}" for name, file in files.items() if file.exists()}
    return context._replace(properties={**logins, **context.properties})
