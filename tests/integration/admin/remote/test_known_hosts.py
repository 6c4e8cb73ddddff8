"""The format of known_hosts: ssh-keygen writes it, and finds what is recorded here."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from logctl.admin.contexts.known_hosts import HostKey, HostKeyChanged, HostKeyUnknown, KnownHosts
from logctl.common.errors import OperationFailed, UsageError

KEY = HostKey("ssh-ed25519", b"\0\0\0\x0bssh-ed25519\0\0\0 " + b"k" * 32)
OTHER = HostKey("ssh-ed25519", b"\0\0\0\x0bssh-ed25519\0\0\0 " + b"o" * 32)
TEXT = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGtra2tra2tra2tra2tra2tra2tra2tra2tra2tra2tr"


@pytest.fixture
def known(tmp_path: Path) -> KnownHosts:
    return KnownHosts(tmp_path / "ssh" / "known_hosts", ())


def written(known: KnownHosts, text: str) -> KnownHosts:
    known.own.parent.mkdir()
    known.own.write_text(text)
    return known


def test_what_is_recorded_is_found_here_and_by_ssh(known: KnownHosts) -> None:
    known.record("Kafka-1", 22, KEY)
    known.record("::1", 2222, KEY)
    known.check("one", "kafka-1", 22, KEY)
    known.check("two", "::1", 2222, KEY)
    assert known.own.stat().st_mode & 0o777 == 0o600
    for name in ("kafka-1", "[::1]:2222"):
        found = subprocess.run(["ssh-keygen", "-F", name, "-l", "-f", str(known.own)], capture_output=True, text=True)
        assert KEY.fingerprint in found.stdout


def test_hashed_names_are_found(known: KnownHosts) -> None:
    written(known, f"kafka-1 {TEXT}\n")
    subprocess.run(["ssh-keygen", "-H", "-f", str(known.own)], check=True, capture_output=True)
    assert "kafka-1" not in known.own.read_text()
    known.check("one", "kafka-1", 22, KEY)
    with pytest.raises(HostKeyUnknown):
        known.check("two", "kafka-2", 22, KEY)


@pytest.mark.parametrize(
    ("names", "host", "port", "found"),
    [
        ("kafka-*,!kafka-9", "kafka-1", 22, True),
        ("kafka-*,!kafka-9", "kafka-9", 22, False),
        ("[kafka-1]:2222", "kafka-1", 2222, True),
        ("kafka-1", "kafka-1", 2222, False),
        ("[kafka-?]:*", "kafka-1", 2222, True),
        ("# kafka-1", "kafka-1", 22, False),
        ("@cert-authority kafka-1", "kafka-1", 22, False),
    ],
)
def test_a_line_is_about_the_hosts_it_names(known: KnownHosts, names: str, host: str, port: int, found: bool) -> None:
    assert bool(written(known, f"{names} {TEXT}\n").keys_of(host, port)) is found


def test_another_key_is_refused_and_so_is_a_revoked_one(known: KnownHosts) -> None:
    written(known, f"kafka-1 {TEXT}\n@revoked * {TEXT}\n")
    with pytest.raises(HostKeyChanged, match=r"is revoked in .*line 2"):
        known.check("one", "kafka-1", 22, KEY)
    with pytest.raises(HostKeyChanged, match=r"presents ssh-ed25519 SHA256:.*, but the recorded key is .*line 1"):
        known.check("one", "kafka-1", 22, OTHER)


def test_a_key_goes_on_a_line_of_its_own(known: KnownHosts) -> None:
    written(known, f"kafka-1 {TEXT}").record("kafka-2", 22, KEY)
    assert known.own.read_text() == f"kafka-1 {TEXT}\nkafka-2 {TEXT}\n"


def test_a_damaged_line_and_a_file_that_cannot_be_written_are_named(known: KnownHosts, tmp_path: Path) -> None:
    with pytest.raises(UsageError, match="line 1: not a valid SSH host key"):
        written(known, "kafka-1 ssh-ed25519 %%%\n").keys_of("kafka-1")
    with pytest.raises(OperationFailed, match="the SSH host key was not recorded"):
        KnownHosts(known.own / "below", ()).record("kafka-1", 22, KEY)
