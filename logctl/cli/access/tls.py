"""logctl tls: certificates for nodes and clients, and when they expire."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from logctl.admin.listings.listing import View
from logctl.admin.nodes.certificates import (
    LISTED,
    WantedCertificate,
    certificate_rows,
    expiry_warnings,
    issued_in,
    make,
    wanted_nodes,
)
from logctl.cli.shell.command import add_group, local_listing
from logctl.cli.shell.output import note, warn
from logctl.local import local_nodes

Folder = Annotated[
    Path | None,
    typer.Option(
        "--dir",
        metavar="DIR",
        help="Folder for the CA and the certificates. Default: tls/ in $LOGCTL_DATA, usually ~/.local/share/logctl.",
    ),
]


def register(app: typer.Typer) -> None:
    """Add `logctl tls`."""
    help_text = "Create TLS certificates for nodes and clients, and list their expiry dates."
    add_group(app, "tls", help_text, init=init_command, list=list_command)


def init_command(
    nodes: Annotated[
        list[str] | None,
        typer.Option(
            "--node", metavar="HOST,...", help="Host names and addresses for one node's certificate. May be repeated."
        ),
    ] = None,
    clients: Annotated[
        list[str] | None,
        typer.Option("--client", metavar="NAME", help="User name for one client's certificate. May be repeated."),
    ] = None,
    days: Annotated[
        int, typer.Option(help="Days for which the certificates are valid; by default 365.", min=1, max=3650)
    ] = 365,
    replace: Annotated[
        bool,
        typer.Option(
            "--replace",
            help="Renew existing certificates, keeping their host names. Nodes reload the renewed certificates.",
        ),
    ] = False,
    folder: Folder = None,
) -> None:
    """Make a certificate authority, and certificates for nodes and clients.

    Without --node and --client, one certificate is made for the nodes on this machine. Existing certificates are kept,
    so the command can be repeated to add more.

    Details:
    Each PEM file of a node or client holds a certificate and its key, for use as ssl.keystore.location. --replace
    without --node and --client renews all node and client certificates.

    \b
    Examples:
      logctl tls init
      logctl tls init --node kafka1.example,10.0.0.1 --node kafka2.example --client ann
      logctl tls init --replace --dir secured/tls
    """

    place = (folder or local_nodes.data_home() / "tls").absolute()
    wanted = [*wanted_nodes(nodes or ()), *(WantedCertificate(name) for name in clients or ())]
    only_renews = replace and not wanted
    if only_renews:
        wanted = issued_in(place)
    made = make(place, wanted or [WantedCertificate(LOCAL_NAMES[0], LOCAL_NAMES)], days, replace=replace)
    for path in made:
        note(f"made {path}")
    for warning in expiry_warnings(place, days) if made else ():
        warn(warning)
    if not made:
        note(f"all certificates already exist in {place}; add --replace to renew them")
    if only_renews and wanted:
        note(f"the certificates are valid for {days} days; nodes that use these files reload them without a restart")
        return
    slashed = place.as_posix()
    note(
        f"configure each node with ssl.keystore.location={slashed}/NAME.pem, ssl.truststore.location={slashed}/ca.pem; "
        "NAME is the first host name or address in the node's certificate"
    )


LOCAL_NAMES = ("localhost", "127.0.0.1", "::1")


@local_listing(LISTED)
def list_command(
    _: None,
    paths: Annotated[
        list[Path] | None,
        typer.Argument(
            metavar="[FILE|DIR]...",
            help="PEM files, or folders of PEM files. Default: tls/ in $LOGCTL_DATA, usually ~/.local/share/logctl.",
        ),
    ] = None,
) -> View:
    """List certificates in PEM files, earliest expiry first.

    If the default folder does not exist and the context in use lists machines, the CA of `logctl node install --secure`
    and the nodes' certificates are listed. The machines are read over SSH.

    \b
    Example:
      logctl tls list /etc/logctl/tls
    """

    from logctl.admin.contexts.inventory import listing_context
    from logctl.admin.contexts.target import chosen_target

    if paths:
        return LISTED.view(certificate_rows(paths))
    folder = local_nodes.data_home() / "tls"
    if not folder.exists() and (context := listing_context(chosen_target())):
        from logctl.admin.remote.site_certificates import site_certificates
        from logctl.cli.shell.prompts import ask_unseen

        return site_certificates(context, ask_unseen)
    return LISTED.view(certificate_rows([folder]))
