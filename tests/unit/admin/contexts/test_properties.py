"""Client properties: of -X, of the files that Apache's tools take, and addresses of -b."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from logctl.admin.contexts.properties import ClientProperties, assemble, from_file, from_flags
from logctl.admin.contexts.property_names import KNOWN_ELSEWHERE, USED
from logctl.admin.contexts.target import refuse_to_ask
from logctl.client.connection.client import parse_addresses
from logctl.client.connection.link import Address
from logctl.common.errors import UsageError
from logctl.common.files.properties import parse
from logctl.security.secrets import Secret


def refuse_prompt(purpose: str) -> str:
    raise UsageError(f"{purpose}: there is no terminal")


def from_text(folder: Path, text: str, flags: tuple[str, ...] = (), ask: Any = refuse_prompt) -> ClientProperties:
    """The properties of a file with this text, overridden by flags."""
    path = folder / "client.properties"
    path.write_text(text, encoding="utf-8")
    path.chmod(0o600)
    given, warnings = from_file(str(path))
    return assemble([*given, *from_flags(flags)], ask, warnings)


# -- -X ----------------------------------------------------------------------------------------------------------------


def test_known_properties_are_taken() -> None:
    found = assemble(
        from_flags(["client.id=ops", "bootstrap.servers=a:1", "security.protocol=plaintext"]), refuse_to_ask
    )
    assert found == ClientProperties("a:1", "ops")


@pytest.mark.parametrize(
    ("pair", "complaint"),
    [
        ("client.id", "has the form name=value"),
        ("clientid=x", "unknown client property"),
        ("security.protocol=TLS", "one of PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL"),
        ("request.timeout.ms=1", "logctl has one timeout"),
        ("linger.ms=5", "has no effect in logctl"),
        ("sasl.password=canary-1", "can be seen by every user"),
        ("ssl.keystore.password=canary-1", "can be seen by every user"),
        ("ssl.keystore.key=canary-1", "can be seen by every user"),
        ('sasl.jaas.config=x.PlainLoginModule required username="a" password="canary-1";', "can be seen by every user"),
    ],
)
def test_a_property_that_would_be_ignored_or_seen_is_refused(pair: str, complaint: str) -> None:
    with pytest.raises(UsageError, match=complaint) as caught:
        assemble(from_flags([pair]), refuse_to_ask)
    assert "canary" not in f"{caught.value} {caught.value.hint}"


def test_a_typing_mistake_gets_the_nearest_name() -> None:
    with pytest.raises(UsageError) as caught:
        assemble(from_flags(["ssl.trustore.location=x"]), refuse_to_ask)
    assert "ssl.truststore.location" in caught.value.hint


# -- Java's syntax -----------------------------------------------------------------------------------------------------


def test_a_file_is_read_as_java_reads_it() -> None:
    text = (
        "# a comment\n  ! another \\\n\n"
        "a=1\nb : 2\nc 3\n  d\t=\t4 \ne=\nf\n"
        "long = one \\\n    two\\\\\n"
        "odd\\ name\\:here = x=y:z\n"
        "escapes=\\t\\u00e9\\q\\ud83d\\ude00\n"
        "last=line \\"
    )
    assert {pair.name: pair.value for pair in parse(text, "x")} == {
        "a": "1", "b": "2", "c": "3", "d": "4 ", "e": "", "f": "", "long": "one two\\",
        "odd name:here": "x=y:z", "escapes": "\té" + "q" + "\N{GRINNING FACE}", "last": "line ",
    }  # fmt: skip


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("a=1\n\n = 2\n", "line 3: there is no property name"),
        ("a=1\nb=\\u12\n", r"line 2: \\u is not followed"),
        ("b=\\u12_4\n", r"line 1: \\u is not followed"),
    ],
)
def test_a_malformed_file_names_the_line(tmp_path: Path, text: str, complaint: str) -> None:
    with pytest.raises(UsageError, match=rf"client\.properties, {complaint}"):
        from_text(tmp_path, text)


def test_a_file_that_is_not_there_is_named(tmp_path: Path) -> None:
    with pytest.raises(UsageError, match=r"absent\.properties cannot be read: no such file"):
        from_file(str(tmp_path / "absent.properties"))


# -- files made for others ---------------------------------------------------------------------------------------------


def test_properties_of_other_clients_are_ignored_and_unknown_ones_reported(tmp_path: Path) -> None:
    others = "acks=all\nretries=3\nmax.poll.records=1\nsocket.timeout.ms=5\n"
    found = from_text(tmp_path, others + "ssl.trustore.location=x\n")
    (warning,) = found.warnings
    assert "line 5: ssl.trustore.location is not a known client property" in warning
    assert "did you mean the client property ssl.truststore.location" in warning


def test_no_name_is_on_both_lists() -> None:
    assert not USED & KNOWN_ELSEWHERE


SASL = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n"
JAAS = "org.apache.kafka.common.security.scram.ScramLoginModule"


@pytest.mark.parametrize(
    "lines",
    [
        f'sasl.jaas.config={JAAS} required username="ann" password="p\\\\"w;=";',
        f'sasl.jaas.config={JAAS} required \\\n  username="ann" \\\n  password="p\\\\"w;=" ;',
        'sasl.username=ann\nsasl.password=p"w;=',
        f'sasl.jaas.config={JAAS} required username="bob" password="x";\nsasl.username=ann\nsasl.password=p"w;=',
        f'sasl.username=bob\nsasl.password=x\nsasl.jaas.config={JAAS} required username=ann password="p\\\\"w;=";',
        f"sasl.jaas.config={JAAS} required username='ann' password='p\"w;=';",
        f"sasl.jaas.config={JAAS} required /* of ann's */ username='ann' password='\\\\160\"w;='; // really",
        f'sasl.jaas.config={JAAS} required username="ann" password="p\\\\"w;="; \t',
        'sasl.username=ann \nsasl.password = p"w;=  ',
    ],
)
def test_a_login_is_found_under_java_names_and_librdkafka_names(tmp_path: Path, lines: str) -> None:
    found = from_text(tmp_path, SASL + lines)
    assert found.login[:4] == ("SCRAM-SHA-512", "ann", Secret('p"w;='), False)
    assert not found.warnings


@pytest.mark.parametrize(
    ("lines", "complaint"),
    [
        ("security.protocol=SASL_SSL", "sasl.mechanism is not set"),
        ("security.protocol=SASL_SSL\nsasl.mechanism=NTLM", "does not support NTLM"),
        ("security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER", "OAUTHBEARER needs a token endpoint"),
        (SASL, "needs a user name"),
        (SASL + "sasl.username=ann", "no password was given for user ann"),
        (SASL + f'sasl.jaas.config={JAAS} username="ann" password="canary-2";', "sasl.jaas.config is not a valid JAAS"),
        (SASL + f'sasl.jaas.config={JAAS} required username="ann" password="canary-2;', "quotation mark is not closed"),
        (SASL + f'sasl.jaas.config={JAAS} required username="ann" "canary-2";', "must have the form name=value"),
        (
            SASL + 'sasl.jaas.config=x.PlainLoginModule required username="ann" password="canary-2";',
            "names PlainLoginModule, which is not a login module for SCRAM-SHA-512",
        ),
    ],
)
def test_a_login_that_is_not_whole_is_a_sentence_without_the_secret(tmp_path: Path, lines: str, complaint: str) -> None:
    with pytest.raises(UsageError, match=complaint) as caught:
        from_text(tmp_path, lines)
    assert "canary" not in f"{caught.value} {caught.value.hint}"


def test_what_a_plaintext_cluster_has_no_use_for_is_not_even_read(tmp_path: Path) -> None:
    unread = "sasl.jaas.config=nonsense\nsasl.password=env:NOT_SET\nssl.truststore.location=/absent\n"
    found = from_text(tmp_path, unread)
    assert found == ClientProperties()


# -- where secrets are -------------------------------------------------------------------------------------------------


def password_of(folder: Path, reference: str, ask: Any = refuse_prompt) -> str:
    found = from_text(folder, SASL + "sasl.username=ann\n", (f"sasl.password={reference}",), ask)
    assert found.login is not None
    return found.login.password.reveal()


def test_a_secret_is_read_from_its_reference(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    held = tmp_path / "password"
    held.write_text("from file \n")
    held.chmod(0o600)
    (tmp_path / "more.properties").write_text("other=x\nkey = from key\n")
    (tmp_path / "more.properties").chmod(0o600)
    monkeypatch.setenv("ANN_PASSWORD", "from environment")
    assert password_of(tmp_path, "env:ANN_PASSWORD") == "from environment"
    assert password_of(tmp_path, f"file:{held}") == "from file "
    assert password_of(tmp_path, "prompt:", lambda purpose: f"typed as {purpose}") == "typed as sasl.password"
    assert password_of(tmp_path, "${env:ANN_PASSWORD}") == "from environment"
    assert password_of(tmp_path, f"${{file:{tmp_path}/more.properties:key}}") == "from key"
    assert password_of(tmp_path, f"${{directory:{tmp_path}:password}}") == "from file "


def test_a_keyring_is_asked_for_service_and_user(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    keyring = pytest.importorskip("keyring")
    monkeypatch.setattr(keyring, "get_password", lambda service, user: {("a/b", "ann"): "kept"}.get((service, user)))
    assert password_of(tmp_path, "keyring:a/b/ann") == "kept"
    with pytest.raises(UsageError, match="has no entry for user bob of service a/b") as caught:
        password_of(tmp_path, "keyring:a/b/bob")
    assert caught.value.hint == "run: keyring set a/b bob"


@pytest.mark.parametrize(
    ("reference", "complaint"),
    [
        ("env:NOT_SET_ANYWHERE", "sasl.password: the environment variable NOT_SET_ANYWHERE is not set"),
        ("file:/absent/password", "sasl.password: /absent/password cannot be read"),
        ("keyring:nothing", "does not have the form keyring:SERVICE/USER"),
        ("prompt:", "there is no terminal"),
    ],
)
def test_a_secret_that_is_not_there_is_named_by_its_place(tmp_path: Path, reference: str, complaint: str) -> None:
    with pytest.raises(UsageError, match=complaint):
        password_of(tmp_path, reference)


@pytest.mark.parametrize("mode", [0o640, 0o604, 0o660])
def test_a_secret_that_others_may_read_is_refused_with_what_to_run(tmp_path: Path, mode: int) -> None:
    held = tmp_path / "my password"
    held.write_text("canary-3")
    held.chmod(mode)
    with pytest.raises(UsageError, match="users other than the owner may read or write") as caught:
        password_of(tmp_path, f"file:{held}")
    assert caught.value.hint == f"run: chmod 600 '{held}'"


def test_a_properties_file_with_a_secret_that_others_may_read_is_warned_about(tmp_path: Path) -> None:
    path = tmp_path / "admin (copy).properties"
    path.write_text("ssl.keystore.password=canary-4\n")
    path.chmod(0o644)
    _, warnings = from_file(str(path))
    assert warnings == [f"{path} holds a secret, and other users can read the file; run: chmod 600 '{path}'"]


# -- file encodings ----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
@pytest.mark.parametrize("end", ["\n", "\r\n", " \r\n"])
def test_a_client_enters_with_tls_and_login_however_its_file_was_saved(tmp_path: Path, encoding: str, end: str) -> None:
    lines = (
        "# written for Jörg", "security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-256",
        "ssl.truststore.location=/etc/kafka/trust.p12", "ssl.truststore.password=changeit",
        f'sasl.jaas.config={JAAS} required username="jörg" password="schlüssel";',
    )  # fmt: skip
    path = tmp_path / "client.properties"
    path.write_bytes("".join(line + end for line in lines).encode(encoding))
    path.chmod(0o600)
    found = assemble(from_file(str(path))[0], refuse_prompt)
    assert (found.protocol, found.login[:4]) == ("SASL_SSL", ("SCRAM-SHA-256", "jörg", Secret("schlüssel"), False))
    assert found.tls is not None
    assert found.tls.trust is not None
    assert found.tls.trust[1:] == ("/etc/kafka/trust.p12", None, Secret("changeit"))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_a_secret_is_read_from_a_file_as_windows_writes_it(tmp_path: Path, encoding: str) -> None:
    (tmp_path / "password").write_bytes("pläne 7\r\n".encode(encoding))
    (tmp_path / "password").chmod(0o600)
    found = from_text(tmp_path, f"{SASL}sasl.username=ann\nsasl.password=file:{tmp_path}/password")
    assert found.login[:4] == ("SCRAM-SHA-512", "ann", Secret("pläne 7"), False)


# -- addresses ---------------------------------------------------------------------------------------------------------


def test_addresses_are_read_in_order_and_once() -> None:
    assert parse_addresses("a:1, [::1]:2,b,a:1,::1") == [
        Address("a", 1),
        Address("::1", 2),
        Address("b", 9092),
        Address("::1", 9092),
    ]


def test_a_protocol_may_stand_in_front_of_an_address() -> None:
    assert parse_addresses("SASL_SSL://a:1,EXTERNAL://[::1]:2") == [Address("a", 1), Address("::1", 2)]
    assert assemble(from_flags(["bootstrap.servers=SSL://a:1"]), refuse_to_ask).protocol == "SSL"
    assert assemble(from_flags(["bootstrap.servers=EXTERNAL://a:1"]), refuse_to_ask).protocol == "PLAINTEXT"
    assert assemble(from_flags(["bootstrap.servers=b:1"]), refuse_prompt, (), "SSL://a:1").protocol == "SSL"


def test_security_protocol_wins_over_what_stands_in_front_of_the_address() -> None:
    found = assemble(from_flags(["bootstrap.servers=SASL_SSL://a:1", "security.protocol=SSL"]), refuse_to_ask)
    assert found.protocol == "SSL"
    assert found.warnings == (
        "the bootstrap address begins with SASL_SSL://, but security.protocol=SSL takes precedence",
    )


@pytest.mark.parametrize("text", ["", ",", "a:", "a:x", "a:0", "a:65536", ":9092", "a:²"])
def test_what_is_no_address_is_refused(text: str) -> None:
    with pytest.raises(UsageError):
        parse_addresses(text)
