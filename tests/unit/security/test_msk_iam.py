"""AWS_MSK_IAM: the signature, and where credentials come from. The instance metadata service is a mock on loopback."""

import base64
import json
import os
from datetime import datetime
from http.server import BaseHTTPRequestHandler, HTTPServer
from threading import Thread

import pytest
from support.fakes.scripted import ScriptedBroker

from logctl.admin.contexts.properties import assemble, from_flags
from logctl.admin.contexts.target import ClusterTarget, refuse_to_ask, resolve_connection
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.common.errors import AccessDenied
from logctl.wire import errors
from logctl.wire.messages.sasl_authenticate import SaslAuthenticateResponse
from logctl.wire.messages.sasl_handshake import SaslHandshakeResponse

BROKER = "boot-abc.c1.kafka-serverless.eu-west-1.amazonaws.com"
ROLE = {"AccessKeyId": "OF_ROLE", "SecretAccessKey": "x", "Token": "a+b/c=", "Expiration": "2100-01-01T00:00:00Z"}


@pytest.fixture(autouse=True)
def metadata_requests(monkeypatch, tmp_path):
    paths = []

    class Service(BaseHTTPRequestHandler):
        def do_GET(self):
            paths.append(self.path)
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps(ROLE).encode() if self.path.endswith("/role") else b"role")

        def do_PUT(self):
            self.do_GET()

    for name in [name for name in os.environ if name.startswith("AWS_") or name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)
    with HTTPServer(("127.0.0.1", 0), Service) as server:
        monkeypatch.setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", f"http://127.0.0.1:{server.server_port}/")
        monkeypatch.setenv("AWS_ENDPOINT_URL", f"http://127.0.0.1:{server.server_port}/")
        for name in ("AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE", "BOTO_CONFIG"):
            monkeypatch.setenv(name, str(tmp_path / name))
        Thread(target=server.serve_forever, args=(0.02,)).start()
        yield paths
        server.shutdown()


def message(host, *properties):
    login = assemble(
        from_flags(["security.protocol=SASL_SSL", "sasl.mechanism=AWS_MSK_IAM", *properties]), refuse_to_ask
    ).login
    return json.loads(login.dialogue(host).first())


def test_the_signature_is_the_published_one(monkeypatch):
    """The vector is that of segmentio/kafka-go, sasl/aws_msk_iam."""
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "ACCESS_KEY")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "SECRET_KEY")
    monkeypatch.setattr("botocore.auth.get_current_datetime", lambda: datetime(2021, 10, 14, 13, 5))
    sent = message("localhost", "aws.region=us-east-1")
    assert sent["x-amz-signature"] == "6b8d25f9b45b9c7db9da855a49112d80379224153a27fd279c305a5b7940d1a7"
    assert (sent["version"], sent["action"], sent["host"]) == ("2020_10_22", "kafka-cluster:Connect", "localhost")


def test_the_profile_of_a_java_client_is_used_with_the_region_of_the_broker(tmp_path):
    (tmp_path / "AWS_SHARED_CREDENTIALS_FILE").write_text("[prod]\naws_access_key_id=OF_PROD\naws_secret_access_key=x")
    module = 'sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required awsProfileName="prod";'
    key, _, region, *_ = message(BROKER, module)["x-amz-credential"].split("/")
    assert (key, region) == ("OF_PROD", "eu-west-1")


@pytest.mark.parametrize("profile", ["", "role_arn=arn:aws:iam::1:role/r\ncredential_source=Ec2InstanceMetadata"])
def test_the_metadata_service_is_not_asked_by_default(metadata_requests, tmp_path, profile):
    (tmp_path / "AWS_CONFIG_FILE").write_text(f"[default]\n{profile}")
    with pytest.raises(AccessDenied, match="no AWS credentials"):
        message(BROKER)
    assert metadata_requests == []


def test_the_role_of_the_instance_is_used_where_the_properties_say_so():
    assert message(BROKER, "aws.instance.metadata=true")["x-amz-security-token"] == ROLE["Token"]


@pytest.mark.parametrize("variable", ["AWS_REGION", "AWS_DEFAULT_REGION"])
def test_the_region_is_taken_from_either_variable(monkeypatch, variable):
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "ACCESS_KEY")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "SECRET_KEY")
    monkeypatch.setenv(variable, "eu-north-1")
    assert "/eu-north-1/" in message("localhost")["x-amz-credential"]


def test_the_file_for_iam_over_oauthbearer_gives_the_token_of_the_signer_of_aws(monkeypatch, tmp_path):
    """The signature is what aws-msk-iam-sasl-signer-python computes for these keys and this time."""
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "ACCESS_KEY")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "SECRET_KEY")
    monkeypatch.setattr("botocore.auth.get_current_datetime", lambda: datetime(2021, 10, 14, 13, 5))
    file = tmp_path / "client.properties"
    file.write_text(
        "security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\n"
        "sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;\n"
        "sasl.login.callback.handler.class=software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler\n"
    )
    file.chmod(0o644)
    settings = resolve_connection(ClusterTarget(BROKER, command_config=str(file)))
    token = settings.access.login.dialogue(BROKER).first().removeprefix(b"n,,\1auth=Bearer ").rstrip(b"\1")
    url = base64.urlsafe_b64decode(token + b"==").decode()
    assert url.startswith("https://kafka.eu-west-1.amazonaws.com/?Action=kafka-cluster%3AConnect&")
    assert "Signature=c8e4b3419ae6070b7fcc9c59ed57ae60bccb14caecc82f86571a727ae4681263&" in url
    assert not settings.warnings


def test_a_limit_on_new_connections_is_waited_out(monkeypatch):
    monkeypatch.setattr("logctl.client.connection.link._LOGIN_PAUSE_S", 0.001)
    refusal = SaslAuthenticateResponse(errors.SASL_AUTHENTICATION_FAILED, "[4f1c]: Too many connects")
    answers = [SaslAuthenticateResponse(), refusal, refusal]
    properties = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=AWS_MSK_IAM", "aws.region=eu-west-1"]
    access = assemble(from_flags([*properties, "aws.instance.metadata=true"]), refuse_to_ask).access()
    with ScriptedBroker() as broker, Client(parse_addresses(broker.bootstrap), access=access) as client:
        broker.answer("SaslHandshake", lambda request, version: SaslHandshakeResponse())
        broker.answer("SaslAuthenticate", lambda request, version: answers.pop())
        assert str(client.entrance(Deadline(30))) == broker.bootstrap
    assert not answers
