"""logctl tls: certificates that a node and a client accept, and the report of their ends."""

from __future__ import annotations

import json
import ssl
from pathlib import Path

import pytest

from logctl.cli.main import main
from logctl.security.distinguished_name import subject
from logctl.security.tls import Store, TlsSettings, client_contexts, server_context


def connected(folder: Path, client: str | None, host: str = "localhost") -> str | None:
    """The subject that a listener sees after a TLS handshake in memory."""
    trust = Store("truststore", path=str(folder / "ca.pem"))
    identity = Store("keystore", path=str(folder / f"{client}.pem")) if client else None
    server = server_context(TlsSettings(trust, Store("keystore", path=str(folder / "localhost.pem"))), "requested")
    to_server, to_client = ssl.MemoryBIO(), ssl.MemoryBIO()
    ours = client_contexts(TlsSettings(trust, identity))[0].wrap_bio(to_client, to_server, server_hostname=host)
    theirs = server.wrap_bio(to_server, to_client, server_side=True)
    for end in (ours, theirs, ours, theirs):
        try:
            end.do_handshake()
        except ssl.SSLWantReadError:
            continue
    shown = theirs.getpeercert(binary_form=True)
    return subject(shown) if shown else None


def test_nodes_and_clients_accept_each_other(tmp_path: Path) -> None:
    assert main(["tls", "init", "--dir", str(tmp_path)]) == 0
    assert main(["tls", "init", "--dir", str(tmp_path), "--client", "ann"]) == 0
    assert connected(tmp_path, "ann") == "CN=ann,OU=clients"
    assert connected(tmp_path, None, "127.0.0.1") is None
    with pytest.raises(ssl.SSLCertVerificationError):
        connected(tmp_path, None, "elsewhere.example")
    assert {path.name: path.stat().st_mode & 0o777 for path in tmp_path.iterdir()} == {
        "ca.pem": 0o644, "ca.key": 0o600, "localhost.pem": 0o600, "ann.pem": 0o600,
    }  # fmt: skip


def test_what_is_there_stays_unless_it_is_to_be_replaced(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    command = ["tls", "init", "--dir", str(tmp_path), "--node", "kafka.example,10.0.0.1"]
    path = tmp_path / "kafka.example.pem"
    assert main([*command, "--days", "10"]) == 0
    before = path.read_bytes()
    assert main(command) == 0
    assert path.read_bytes() == before
    capsys.readouterr()
    assert main(["tls", "list", str(tmp_path), "-o", "json"]) == 0
    first, authority = json.loads(capsys.readouterr().out)["certificates"]
    assert (first["names"], first["days_left"], first["state"]) == (["kafka.example", "10.0.0.1"], 9, "expiring")
    assert (Path(authority["name"]).name, authority["state"]) == ("ca.pem", "valid")
    assert main([*command, "--replace"]) == 0
    assert path.read_bytes() != before


def test_a_folder_without_the_key_of_its_authority_signs_nothing(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["tls", "init", "--dir", str(tmp_path)]) == 0
    (tmp_path / "ca.key").unlink()
    assert main(["tls", "init", "--dir", str(tmp_path), "--client", "ann"]) == 2
    assert "has ca.pem, but not its key ca.key" in capsys.readouterr().err
    assert not (tmp_path / "ann.pem").exists()
