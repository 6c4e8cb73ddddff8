"""`tls list` for a cluster of machines: the site's CA, and the certificate in each node's keystore."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from logctl.admin.contexts.contexts import Context, site_folder
from logctl.admin.contexts.inventory import RemoteHost, hosts_of, node_hosts
from logctl.admin.listings.listing import View
from logctl.admin.nodes.certificates import LISTED, ListedCertificate, certificate_rows
from logctl.admin.remote.events import last_event, refuse_failure
from logctl.admin.remote.node_files import places_of
from logctl.admin.remote.nodes import RemoteNodes
from logctl.common.errors import Cancelled, LogctlError

_READ_CERTIFICATES: Final = """[ ! -e "$1" ] || sed -n '/BEGIN CERTIFICATE/,/END CERTIFICATE/p' "$1" """
"""The keystore's private key stays on the machine."""


def site_certificates(context: Context, ask: Callable[[str], str]) -> View:
    """Return the certificates of `node install --secure`, with the failures of the machines."""
    folder = site_folder(context.cluster_id or "") / "tls"
    rows = certificate_rows([folder]) if folder.is_dir() else []
    failures: dict[str, LogctlError] = {}
    with RemoteNodes(hosts_of(context), ask) as nodes:
        for host in node_hosts(context):
            try:
                rows += _of_machine(nodes, host)
            except Cancelled:
                raise
            except LogctlError as error:
                failures[host.name] = error
    view = LISTED.view(sorted(rows, key=lambda row: row["expires"]), failures)
    return view._replace(empty=f"no certificate of `node install --secure` was found for context {context.name}")


def _of_machine(nodes: RemoteNodes, host: RemoteHost) -> list[ListedCertificate]:
    keystore = places_of(host).keystore
    done = last_event(nodes.run([host.name], ["sh", "-c", _READ_CERTIFICATES, "sh", keystore], sudo=host.sudo))
    refuse_failure(done, f"cannot read {keystore}")
    if not done.text.strip():
        return []
    with TemporaryDirectory() as folder:
        copy = Path(folder, "node.pem")
        copy.write_text(done.text, encoding="utf-8")
        return [{**row, "name": f"{host.name}:{keystore}"} for row in certificate_rows([copy])]
