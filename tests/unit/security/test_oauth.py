"""OAUTHBEARER: which tokens a node accepts, the provider's keys, and where a client gets its token."""

import json
import time
from base64 import urlsafe_b64encode
from types import SimpleNamespace

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import BestAvailableEncryption as Encryption
from cryptography.hazmat.primitives.serialization import pkcs12
from joserfc import jwt
from joserfc.jwk import OctKey
from support.fakes.identity_provider import AUDIENCE, CLIENT_SECRET, ISSUER, identity_provider
from support.generators.certificates import Authority
from support.waiting import settles

from logctl.admin.contexts.properties import assemble, from_file
from logctl.common.errors import AccessDenied, Unreachable, UsageError
from logctl.security.sasl.jwks import ProviderKeys
from logctl.security.sasl.login_session import LoginFailed, LoginRules, LoginSession
from logctl.security.sasl.oauth import OAuthLogin, from_endpoint
from logctl.security.sasl.oauth_server import JwtValidator, OAuthServer
from logctl.security.secrets import Secret

OAUTH = ["security.protocol=SASL_SSL", "sasl.mechanism=OAUTHBEARER"]


@pytest.fixture(scope="module")
def provider():
    with identity_provider() as running:
        yield running


@pytest.fixture
def keys(provider):
    return ProviderKeys(f"{provider.url}/keys", refresh_ms=3_600_000, retry_ms=0)


def log_in(keys, token, acting_as=""):
    validator = JwtValidator(keys, ISSUER, [AUDIENCE], "sub", clock_skew_s=30)
    session = LoginSession(LoginRules({"OAUTHBEARER": lambda: OAuthServer(validator)}))
    session.choose("OAUTHBEARER")
    session.respond(f"n,{acting_as},\1auth=Bearer {token}\1\1".encode(), int(time.time() * 1000))
    return session


def encoded(document):
    return urlsafe_b64encode(json.dumps(document).encode()).decode().rstrip("=")


def test_a_session_ends_with_its_token(provider, keys):
    session = log_in(keys, provider.token("ann", exp=4_000_000_000, aud=["other", AUDIENCE]))
    assert (session.user, session.ends_ms) == ("ann", 4_000_000_030_000)


@pytest.mark.parametrize(
    ("claims", "reason"),
    [
        ({"exp": 1}, "has expired"),
        ({"exp": None}, "no timestamp in the claim exp"),
        ({"exp": 1e300}, "no timestamp in the claim exp"),
        ({"nbf": 4_000_000_000}, "not valid yet"),
        ({"iss": "https://other.example"}, "another issuer"),
        ({"aud": f"{AUDIENCE}-staging"}, "another audience"),
        ({"iss": [ISSUER]}, "another issuer"),
        ({"aud": None}, "has no claim aud$"),
        ({"iss": None}, "has no claim iss$"),
        ({"iss": None, "aud": None}, "has no claim iss and no claim aud"),
        ({"sub": ""}, "no user name"),
        ({"sub": "ann\nbob"}, "no user name"),
    ],
)
def test_a_token_with_a_wrong_claim_is_refused(provider, keys, claims, reason):
    with pytest.raises(LoginFailed, match=reason):
        log_in(keys, provider.token("ann", **claims))


def test_a_token_with_a_certificate_chain_in_its_header_is_accepted(provider, keys):
    header = {"alg": "RS256", "kid": provider.key.kid, "x5c": ["MIID" * 400] * 3}
    claims = {"sub": "ann", "iss": ISSUER, "aud": AUDIENCE, "exp": 4_000_000_000}
    assert log_in(keys, jwt.encode(header, claims, provider.key)).user == "ann"


def test_a_token_without_the_providers_signature_is_refused(provider, keys):
    header, _, signature = provider.token("ann").split(".")
    claims = {"sub": "admin", "iss": ISSUER, "aud": AUDIENCE, "exp": 4_000_000_000}
    for token in (
        f"{header}.{encoded(claims)}.{signature}",
        f"{encoded({'alg': 'none'})}.{encoded(claims)}.",
        jwt.encode({"alg": "HS256"}, claims, OctKey.import_key(provider.key.as_dict()["n"])),
        *(f"{encoded(odd)}.{encoded(claims)}.{signature}" for odd in (["alg"], 1, {"alg": []}, {"alg": "ES256"})),
        "text",
    ):
        with pytest.raises(LoginFailed, match="not a JWT with a valid signature"):
            log_in(keys, token)


def test_the_bearer_cannot_act_as_another_user(provider, keys):
    with pytest.raises(LoginFailed, match="invalid credentials"):
        log_in(keys, provider.token("ann"), "a=admin")


def test_keys_outlast_an_outage_and_follow_a_rotation(provider, keys):
    old = provider.token("ann")
    provider.rotate()
    provider.is_down = True
    with pytest.raises(LoginFailed, match="key that is not in the identity provider's key set"):
        log_in(keys, provider.token("ann"))
    settles(lambda: keys.refresh_if_due() or "503" in keys.failure, True)
    assert log_in(keys, old).user == "ann"
    provider.is_down = False
    settles(lambda: keys.refresh_if_due() or keys.failure, "")
    assert log_in(keys, provider.token("ann")).user == "ann"
    with pytest.raises(LoginFailed, match="key that is not in the identity provider's key set"):
        log_in(keys, old)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_keys_and_tokens_are_read_from_files_as_they_were_saved(provider, tmp_path, encoding):
    document = {"keys": [{"kty": "unknown"}, provider.key.as_dict(private=False)]}
    (tmp_path / "the keys").write_text(json.dumps(document), encoding=encoding)
    (tmp_path / "token").write_text(f"{provider.token('ann')} \r\n", encoding=encoding)
    token = from_endpoint((tmp_path / "token").as_uri(), "", Secret(""), "")()
    assert log_in(ProviderKeys((tmp_path / "the keys").as_uri(), 1, 1), token).user == "ann"


@pytest.mark.parametrize(("client", "fetched"), [("ann", 1), ("expired", 3)])
def test_a_token_serves_all_connections_while_it_lasts(provider, client, fetched):
    provider.requests.clear()
    login = OAuthLogin(from_endpoint(f"{provider.url}/token", client, Secret(CLIENT_SECRET), "kafka"), {})
    for host in "abc":
        login.dialogue(host)
    assert provider.requests.count("/token") == fetched


def test_a_token_is_renewed_in_time_although_the_wall_clock_was_set_back(monkeypatch):
    times_s, tokens = {"time": 10**9, "monotonic": 0}, ["second", "first"]
    clocks = SimpleNamespace(time=lambda: times_s["time"], monotonic=lambda: times_s["monotonic"])
    monkeypatch.setattr("logctl.security.sasl.oauth.time", clocks)
    login = OAuthLogin(tokens.pop, {})
    login.dialogue("a")
    times_s["monotonic"] += 86_400
    login.dialogue("a")
    assert not tokens


def test_an_endpoint_leaks_neither_files_nor_bodies_nor_the_secret(provider, tmp_path):
    """CVE-2025-27817."""
    with pytest.raises(UsageError, match="must be https"):
        from_endpoint("http://issuer.example/token", "ann", Secret("x"), "")
    with pytest.raises(AccessDenied, match=r"401 Unauthorized$"):
        from_endpoint(f"{provider.url}/token", "ann", Secret("wrong"), "")()
    with pytest.raises(AccessDenied, match="302"):
        from_endpoint(f"{provider.url}/moved", "ann", Secret(CLIENT_SECRET), "")()
    (tmp_path / "password").write_text("s3cret")
    with pytest.raises(UsageError, match=r"holds no JWT$"):
        from_endpoint((tmp_path / "password").as_uri(), "", Secret(""), "")()


def test_an_outage_of_the_provider_is_not_reported_as_wrong_credentials(provider, monkeypatch):
    token = provider.token("ann")
    monkeypatch.setattr(provider, "is_down", True)
    with pytest.raises(Unreachable, match="503 Service Unavailable"):
        from_endpoint(f"{provider.url}/token", "ann", Secret(CLIENT_SECRET), "")()
    with pytest.raises(LoginFailed, match="the broker could not read the identity provider's key set"):
        log_in(ProviderKeys(f"{provider.url}/keys", 1, 1), token)


@pytest.mark.parametrize("named_by", ["property", "module", "module with PKCS12"])
def test_an_endpoint_with_a_private_authority_needs_its_truststore(named_by, tmp_path):
    def first_message(options="", *more):
        module = f'OAuthBearerLoginModule required clientId="ann" clientSecret="{CLIENT_SECRET}" {options};'
        given = [f"sasl.oauthbearer.token.endpoint.url={provider.url}/token", f"sasl.jaas.config={module}", *more]
        (tmp_path / "client").write_text("\n".join([*OAUTH, *given]))
        return assemble(from_file(str(tmp_path / "client"))[0], input).login.dialogue("host").first()

    authority, store = Authority(tmp_path), tmp_path / "trust.p12"
    certificates = [x509.load_pem_x509_certificate(authority.trust.read_bytes())]
    store.write_bytes(pkcs12.serialize_key_and_certificates(None, None, None, certificates, Encryption(b"secret")))
    trust = {
        "property": ("", f"https.ca.location={authority.trust}"),
        "module": (f'ssl.truststore.location="{authority.trust}" ssl.truststore.type="PEM"',),
        "module with PKCS12": (f'ssl.truststore.location="{store}" ssl.truststore.password="secret"',),
    }
    with identity_provider(authority.issue("127.0.0.1").pem) as provider:
        with pytest.raises(Unreachable, match="CERTIFICATE_VERIFY_FAILED") as refusal:
            first_message()
        assert "https.ca.location" in refusal.value.hint
        assert first_message(*trust[named_by]).startswith(b"n,,\1auth=Bearer ey")


@pytest.mark.parametrize(
    ("line", "complaint"),
    [
        ("logctl.oauth.token.command=echo abc", "may not set an OAuth token command"),
        (
            "sasl.jaas.config=com.sun.security.auth.module.JndiLoginModule required;",
            "not a login module for OAUTHBEARER",
        ),
        (
            "sasl.jaas.config=com.sun.security.auth.module.LdapLoginModule required;",
            "not a login module for OAUTHBEARER",
        ),
    ],
)
def test_a_properties_file_runs_no_code(tmp_path, line, complaint):
    """CVE-2023-25194, CVE-2025-27818."""
    (tmp_path / "client").write_text("\n".join([*OAUTH, line]))
    with pytest.raises(UsageError, match=complaint):
        assemble(from_file(str(tmp_path / "client"))[0], input)
