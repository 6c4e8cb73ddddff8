"""A bucket that fails, hangs or is slow, and the credentials that requests carry. All servers are on loopback."""

from __future__ import annotations

import json
import os
import ssl
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
import trustme
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from support.fakes.scripted_bucket import BucketRequest, Response, error, scripted_bucket
from support.ports import free_port

from logctl.common.errors import UsageError
from logctl.security.secrets import looks_secret
from logctl.tier import cloud_store, names
from logctl.tier.cloud_clients import BucketClients
from logctl.tier.cloud_store import PART_BYTES
from logctl.tier.credentials import StoreCredentials
from logctl.tier.location import open_store
from logctl.tier.store import ObjectMissing, StoreFault

KEYS = {names.S3_KEY_ID: "own-id", names.S3_SECRET_KEY: "own-secret"}


@pytest.fixture(autouse=True)
def _no_cloud(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    for name in [name for name in os.environ if name.startswith(("AWS_", "GOOGLE_", "AZURE_"))]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("NO_PROXY", "127.0.0.1")
    monkeypatch.setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", f"http://127.0.0.1:{free_port()}")


@pytest.mark.parametrize(
    ("response", "words"),
    [
        (error(403, "InvalidAccessKeyId", "own-secret\n\x1b[31m"), "refused a read (HTTP 403 InvalidAccessKeyId)"),
        (error(403, "AccessDenied", "Key own-secret may not read."), "(HTTP 403 AccessDenied): Key ... may not read"),
        (error(400, "InvalidRequest", "Objects &amp; locks\x1b"), "HTTP 400 InvalidRequest: Objects & locks"),
        (error(400, "ExpiredToken"), "refused a read (HTTP 400 ExpiredToken)"),
        (error(400, "AuthorizationHeaderMalformed"), "is in another region"),
        (error(301, "PermanentRedirect"), "is in another region"),
        (error(403, "RequestTimeTooSkewed"), "differ too much"),
        ((404, b"<html>not found</html>"), "answered a listing with HTTP 404"),
    ],
)
def test_an_error_response_becomes_one_sentence(response: Response, words: str) -> None:
    with scripted_bucket(lambda request: response) as bucket, pytest.raises(StoreFault) as raised:
        open_store(bucket.url, KEYS).get("key")
    assert type(raised.value) is StoreFault
    assert raised.value.message.endswith(words)


@pytest.mark.parametrize("size_bytes", [1, PART_BYTES + 1])
@pytest.mark.parametrize(
    ("parameter", "headers"),
    [("", ["x-amz-checksum-sha256"]), ("&checksum=crc64nvme", ["x-amz-checksum-crc64nvme"]), ("&checksum=none", [])],
)
def test_every_part_of_an_upload_has_a_checksum(size_bytes: int, parameter: str, headers: list[str]) -> None:
    def respond(request: BucketRequest) -> Response | None:
        is_end = request.method == "POST" and "uploadId" in request.path
        return (200, b"<Result><ETag>e</ETag></Result>") if is_end else None

    with scripted_bucket(respond) as bucket:
        open_store(bucket.url + parameter, KEYS).put("key", [bytes(size_bytes)], size_bytes)
    sent = [[name for name in one.headers if "checksum" in name] for one in bucket.requests if one.method == "PUT"]
    assert sent == [headers] * (1 + size_bytes // PART_BYTES)


def test_a_refused_deletion_keeps_the_message_of_the_service() -> None:
    refusal = b"<R><Error><Key>prefix/a</Key><Code>AccessDenied</Code><Message>Object is locked</Message></Error></R>"
    with scripted_bucket(lambda request: (200, refusal)) as bucket, pytest.raises(StoreFault, match="Object is locked"):
        open_store(bucket.url, KEYS).delete(["a"])


def test_a_server_error_is_tried_three_times() -> None:
    with scripted_bucket(lambda request: error(503, "SlowDown")) as bucket:
        with pytest.raises(StoreFault, match="HTTP 503 SlowDown"):
            open_store(bucket.url, KEYS).get("key")
        assert len(bucket.requests) == 3


def test_a_server_that_is_down_is_named() -> None:
    endpoint = f"http://127.0.0.1:{free_port()}"
    with pytest.raises(StoreFault, match=f"s3://bucket at {endpoint} cannot be reached .* connection was refused$"):
        open_store(f"s3://bucket?endpoint={endpoint}", KEYS).size("key")


def test_an_upload_reads_only_a_few_parts_ahead_and_is_aborted_after_a_refusal() -> None:
    taken = []

    def parts() -> Iterator[bytes]:
        for number in range(100):
            taken.append(number)
            yield bytes(PART_BYTES)

    with scripted_bucket(lambda request: error(403, "AccessDenied") if request.method == "PUT" else None) as bucket:
        with pytest.raises(StoreFault, match="refused an upload"):
            open_store(bucket.url, KEYS).put("key", parts(), 100 * PART_BYTES)
        assert len(taken) <= 4
        assert [one.path for one in bucket.requests if one.method == "DELETE"] == ["/bucket/prefix/key?uploadId=upload"]


def test_an_upload_is_aborted_when_its_source_fails_even_if_the_abort_is_refused() -> None:
    def parts() -> Iterator[bytes]:
        yield b"1"
        raise LookupError

    with scripted_bucket(lambda request: error(403, "AccessDenied") if request.method == "DELETE" else None) as bucket:
        with pytest.raises(LookupError):
            open_store(bucket.url, KEYS).put("key", parts(), 2 * PART_BYTES)
        assert [one.method for one in bucket.requests] == ["POST", "DELETE"]


def test_other_threads_run_during_every_kind_of_request() -> None:
    """The server is a thread of this process, and the object is larger than the buffers of its socket."""
    data = bytes(32 << 20)

    def respond(request: BucketRequest) -> Response | None:
        if request.method == "POST":
            return 200, b"<Result><Deleted><Key>a</Key></Deleted></Result>"
        if "list-type" in request.path:
            return 200, b"<Result></Result>"
        return (200, data) if request.method == "GET" else None

    with scripted_bucket(respond) as bucket:
        store = open_store(bucket.url, KEYS)
        assert (len(store.get("key")), store.size("key")) == (len(data), 0)
        assert (store.folders(), list(store.objects("topic"))) == ([], [])
        store.delete(["a", "b"])


@pytest.mark.slow
def test_the_timeout_of_uploads_grows_until_a_slow_line_suffices(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cloud_store, "TIMEOUT_S", 0.05)
    released = threading.Event()
    with scripted_bucket(lambda request: released.wait(60) and None) as bucket:
        store, size_bytes = open_store(bucket.url, KEYS), 1 << 20
        with pytest.raises(StoreFault, match=r"a read: the request timed out$"):
            store.get("key")
        released.set()
    with scripted_bucket(lambda request: threading.Event().wait(0.5 * (request.method == "PUT")) or None) as bucket:
        store, failures = open_store(bucket.url, KEYS), []
        for _ in range(4):
            try:
                store.put("key", [bytes(size_bytes)], size_bytes)
                break
            except StoreFault as fault:
                failures.append(fault.message.rpartition(": ")[2])
    assert 1 <= len(failures) < 4
    assert set(failures) == {"the request timed out"}


@pytest.mark.slow
def test_the_timeout_of_uploads_does_not_grow_while_the_store_answers_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cloud_store, "TIMEOUT_S", 0.02)
    timeouts_s, client, released = set(), BucketClients.client, threading.Event()
    monkeypatch.setattr(BucketClients, "client", lambda self, limit_s: timeouts_s.add(limit_s) or client(self, limit_s))
    with scripted_bucket(lambda request: released.wait(60) and None) as bucket:
        store = open_store(bucket.url, KEYS)
        for size_bytes in (1 << 20, 2 * PART_BYTES):
            with pytest.raises(StoreFault, match=r"an upload: the request timed out$"):
                store.put("key", [bytes(size_bytes)], size_bytes)
        released.set()
    assert max(timeouts_s) == 0.08


def test_a_private_authority_is_trusted_with_ca_file(tmp_path: Path) -> None:
    authority, tls = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("127.0.0.1").configure_cert(tls)
    authority.cert_pem.write_to_path(tmp_path / "ca.pem")
    with scripted_bucket(tls=tls) as bucket:
        with pytest.raises(StoreFault, match="certificate is not trusted"):
            open_store(bucket.url, KEYS).get("key")
        assert open_store(f"{bucket.url}&ca_file={tmp_path}/ca.pem", KEYS).get("key") == b"content"


def test_the_url_and_the_settings_win_over_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("ACCESS_KEY_ID", "SECRET_ACCESS_KEY", "SESSION_TOKEN", "REGION"):
        monkeypatch.setenv(f"AWS_{name}", "other")
    with scripted_bucket() as bucket, scripted_bucket() as other:
        monkeypatch.setenv("AWS_ENDPOINT_URL_S3", other.endpoint)
        open_store(f"{bucket.url}&region=eu-west-1&sse=aws:kms&sse_kms_key_id=alias/k", KEYS).put("key", [b"1"], 1)
    headers = bucket.requests[0].headers
    assert ("Credential=own-id/" in headers["Authorization"], "/eu-west-1/" in headers["Authorization"]) == (True, True)
    assert headers["x-amz-security-token"] is None
    assert headers["x-amz-server-side-encryption-aws-kms-key-id"] == "alias/k"


def test_a_profile_gives_keys_and_region(tmp_path: Path) -> None:
    (tmp_path / ".aws").mkdir()
    lines = "[profile archive]", "aws_access_key_id=of-profile", "aws_secret_access_key=s", "region=sa-east-1"
    (tmp_path / ".aws" / "config").write_text("\n".join(lines))
    with scripted_bucket() as bucket:
        open_store(bucket.url, {names.S3_PROFILE: "archive"}).get("key")
        with pytest.raises(StoreFault, match=r"No AWS credentials .*absent"):
            open_store(bucket.url, {names.S3_PROFILE: "absent"}).get("key")
    (signed,) = (one.headers["Authorization"] for one in bucket.requests)
    assert ("Credential=of-profile/" in signed, "/sa-east-1/" in signed) == (True, True)


def test_a_replaced_secret_is_read_again_after_a_refusal(tmp_path: Path) -> None:
    def respond(request: BucketRequest) -> Response | None:
        return None if "Credential=new/" in request.headers["Authorization"] else error(403, "InvalidAccessKeyId")

    (tmp_path / "id").touch(0o600)
    (tmp_path / "id").write_text("old\n")
    with scripted_bucket(respond) as bucket:
        store = open_store(bucket.url, KEYS | {names.S3_KEY_ID: f"file:{tmp_path}/id"})
        (tmp_path / "id").write_text("new\n")
        with pytest.raises(StoreFault):
            store.get("key")
        assert store.get("key") == b"content"


def test_the_metadata_service_of_aws_is_asked_only_if_allowed(monkeypatch: pytest.MonkeyPatch) -> None:
    role = {"AccessKeyId": "of-role", "SecretAccessKey": "s", "Token": "t", "Expiration": "2999-01-01T00:00:00Z"}

    def respond(request: BucketRequest) -> Response:
        return 200, json.dumps(role).encode() if request.path.endswith("/role") else b"role"

    with scripted_bucket() as bucket, scripted_bucket(respond) as service:
        monkeypatch.setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", service.endpoint)
        with pytest.raises(StoreFault, match="No AWS credentials were found") as raised:
            open_store(bucket.url, {}).get("key")
        assert (service.requests, bucket.requests, names.INSTANCE_METADATA in raised.value.hint) == ([], [], True)
        open_store(bucket.url, {names.INSTANCE_METADATA: "true"}).get("key")
    assert "Credential=of-role/" in bucket.requests[0].headers["Authorization"]


@pytest.mark.parametrize("scheme", ["gs", "az"])
def test_no_client_is_built_without_credentials_unless_the_metadata_service_is_allowed(scheme: str) -> None:
    arguments = StoreCredentials.for_gcs if scheme == "gs" else StoreCredentials.for_azure
    with pytest.raises(StoreFault, match="credentials were found"):
        arguments(StoreCredentials(scheme, {}))
    allowed = arguments(StoreCredentials(scheme, {names.INSTANCE_METADATA: "true"}))
    assert allowed == ({} if scheme == "gs" else {"credential_type": "managed_identity"})


def test_google_cloud_storage_is_reached_with_the_key_of_a_service_account() -> None:
    pem = rsa.generate_private_key(65537, 2048).private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    account = {"private_key": pem.decode(), "private_key_id": "1", "client_email": "broker@example.invalid"}
    with scripted_bucket(lambda request: error(404, "NoSuchKey") if request.method == "DELETE" else None) as bucket:
        store = open_store(f"gs://bucket/p?endpoint={bucket.endpoint}", {names.GCS_CREDENTIALS: json.dumps(account)})
        assert store.get("key") == b"content"
        store.delete(["a", "b"])
    assert [one.method for one in bucket.requests] == ["GET", "DELETE", "DELETE"]
    assert bucket.requests[0].headers["Authorization"].startswith("Bearer ey")


def test_azure_is_reached_with_a_key_or_a_signature(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("AZURE_STORAGE_ACCOUNT_KEY", "c2VjcmV0")
    with scripted_bucket(lambda request: error(404, "BlobNotFound") if "absent" in request.path else None) as bucket:
        url = f"az://container/p?account=acme&endpoint={bucket.endpoint}"
        for settings in ({}, {names.AZURE_KEY: "b3du"}, {names.AZURE_SAS_TOKEN: "sv=1&sig=s3cret"}):
            assert open_store(url, settings).get("key") == b"content"
        with pytest.raises(ObjectMissing):
            open_store(url, {}).get("absent")
    assert [one.headers.get("Authorization", "")[:15] for one in bucket.requests[:3]] == ["SharedKey acme:"] * 2 + [""]
    assert bucket.requests[2].path == "/container/p/key?sv=1&sig=s3cret"


@pytest.mark.parametrize(
    ("settings", "words"),
    [
        ({names.S3_KEY_ID: "id"}, "must be set together"),
        (KEYS | {names.S3_PROFILE: "p"}, "are both set"),
        (KEYS | {names.S3_SECRET_KEY: "env:AWS_UNSET"}, "AWS_UNSET is not set"),
        (KEYS | {names.S3_SECRET_KEY: "prompt:"}, "cannot prompt"),
        (KEYS | {names.S3_KEY_ID: "two\nlines"}, "one line"),
    ],
)
def test_unusable_credentials_are_refused_at_once(settings: dict[str, str], words: str) -> None:
    with pytest.raises(UsageError, match=words):
        open_store(f"s3://bucket?endpoint=http://127.0.0.1:{free_port()}", settings)


def test_secret_settings_are_hidden_where_options_are_shown() -> None:
    assert [name for name in names.SECRET_SETTINGS if not looks_secret(name)] == []
