"""The URL of a store, and the store that broker settings name."""

from __future__ import annotations

import random
from contextlib import suppress
from pathlib import Path

import pytest

from logctl.common import extras
from logctl.common.errors import UsageError
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.settings import Settings
from logctl.tier import names
from logctl.tier.credentials import StoreCredentials
from logctl.tier.location import open_store, url_in, url_of
from logctl.tier.store_url import StoreUrl, parse_url

AIVEN = "io.aiven.kafka.tieredstorage"
PLUGIN = {names.SWITCH_SETTING: "true", "remote.log.storage.manager.class.name": f"{AIVEN}.RemoteStorageManager"}
IN_FOLDER = PLUGIN | {
    "rsm.config.storage.backend.class": f"{AIVEN}.storage.filesystem.FileSystemStorage",
    "rsm.config.storage.root": "/mnt/cold data",
}
IN_S3 = PLUGIN | {
    "rsm.config.storage.backend.class": f"{AIVEN}.storage.s3.S3Storage",
    "rsm.config.storage.s3.bucket.name": "archive",
    "rsm.config.storage.s3.region": "eu-west-1",
}


def _of_file(texts: dict[str, str]) -> Settings:
    return Settings.of(ConfigFileEntry(name, text, "server.properties", from_file=True) for name, text in texts.items())


@pytest.mark.parametrize(
    ("url", "words"),
    [
        ("memory://", "would lose"),
        ("https://host/bucket", "does not name a bucket"),
        ("ftp://host/bucket", "unknown scheme ftp:"),
        ("/mnt/cold", "no scheme"),
        ("file://mnt/cold", "absolute path"),
        ("file:cold", "absolute path"),
        ("file:///cold%00", "control character"),
        ("s3://id:hunter2@bucket", "must not contain credentials"),
        ("s3://id:hunter2/x@bucket", "must not contain credentials"),
        ("s3://bucket?secret_access_key=hunter2", "must not contain credentials"),
        ("s3://bucket?endpoint=http://id:hunter2@host", "must not contain credentials"),
        ("az://container?sv=1&sig=hunter2", "must not contain credentials"),
        ("s3://bucket?regoin=x", "unknown parameter 'regoin'"),
        ("gs://bucket?region=x", "unknown parameter 'region'"),
        ("s3://bucket?region=a&region=b", "twice"),
        ("s3://bucket?endpoint=host:9000", "must be http://HOST:PORT"),
        ("s3://bucket?endpoint=http://host:99999", "must be http://HOST:PORT"),
        ("s3://bucket?sse_kms_key_id=k", "no effect without"),
        ("file:///cold?key_prefix=../x", "must be a relative path"),
        ("s3://host:9000/bucket", "name of a bucket"),
        ("s3:///prefix", "name of a bucket"),
        ("s3://bucket/a/../b", "part that is empty"),
        ("s3://bucket/a#b", "has a #"),
        ("s3://[bucket", "malformed"),
    ],
)
def test_an_unusable_url_is_refused_without_being_repeated(url: str, words: str) -> None:
    with pytest.raises(UsageError, match=words) as raised:
        url_in({names.URL_SETTING: url})
    assert "hunter2" not in raised.value.message + raised.value.hint


@pytest.mark.parametrize(
    ("query", "hint"), [("region=a;sse=AES256", "separate the parameters in the URL with &"), ("region=a b", "")]
)
def test_a_wrong_value_gets_the_hint_about_separators_only_if_it_holds_another_parameter(query: str, hint: str) -> None:
    with pytest.raises(UsageError, match="the parameter region") as raised:
        parse_url(f"s3://bucket?{query}")
    assert raised.value.hint == hint


def test_any_text_is_refused_or_keeps_its_meaning_when_written_again() -> None:
    rng, accepted = random.Random(1), 0
    pieces = [*"/?&=%@:[] é+.", "a", "b", "%2F", "%ff", "%25", "?region=x", "?key_prefix=", "?endpoint=http://h"]
    for _ in range(2000):
        text = rng.choice(["s3://b", "file:///", "az://"]) + "".join(rng.choices(pieces, k=rng.randrange(6)))
        url: StoreUrl | None = None
        with suppress(UsageError):
            url = parse_url(text)
        if url is not None:
            accepted += 1
            assert parse_url(url.text) == url, text
    assert accepted > 300


def test_a_path_names_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    assert parse_url(url_of("cold/50% #1?")).path == f"{tmp_path}/cold/50% #1?"


@pytest.mark.parametrize(
    ("settings", "url"),
    [
        (IN_FOLDER, "file:///mnt/cold%20data"),
        (IN_FOLDER | {"rsm.config.key.prefix": "a/"}, "file:///mnt/cold%20data?key_prefix=a/"),
        (IN_S3 | {"rsm.config.key.prefix": "a/b/"}, "s3://archive/a/b?region=eu-west-1"),
        (IN_S3 | {"rsm.config.key.prefix": "a/b-"}, "s3://archive/a?key_prefix=b-&region=eu-west-1"),
        (IN_S3 | {"rsm.config.storage.s3.endpoint.url": "http://h:1"}, "s3://archive?endpoint=http://h:1&region=eu-west-1"),
        (IN_S3 | {names.URL_SETTING: "file:///own"}, "file:///own"),
    ],
)  # fmt: skip
def test_the_settings_of_aivens_plugin_name_a_store(settings: dict[str, str], url: str) -> None:
    assert _of_file(settings).remote_storage_url == url


def test_the_keys_of_aivens_plugin_are_used_unless_there_are_own_ones() -> None:
    keys = {"rsm.config.storage.aws.access.key.id": "id", "rsm.config.storage.aws.secret.access.key": "secret"}
    own = {names.S3_KEY_ID: "own", names.S3_SECRET_KEY: "key"}
    assert list(StoreCredentials("s3", IN_S3 | keys).secrets.values()) == ["id", "secret"]
    assert StoreCredentials("s3", IN_S3 | keys | own).secrets == own


@pytest.mark.parametrize(
    ("change", "words"),
    [
        ({"rsm.config.compression.enabled": "true"}, "compression.enabled=true"),
        ({"rsm.config.encryption.enabled": "TRUE"}, "encryption.enabled=true"),
        ({"rsm.config.storage.backend.class": f"{AIVEN}.storage.gcs.GcsStorage"}, "GcsStorage"),
        ({"remote.log.storage.manager.class.name": "com.example.Hdfs"}, "com.example.Hdfs, which is a Java class"),
        ({"rsm.config.storage.root": ""}, "rsm.config.storage.root is not set"),
    ],
)
def test_a_plugin_that_cannot_be_followed_leaves_tiering_off_with_a_remark(change: dict[str, str], words: str) -> None:
    settings = _of_file(IN_FOLDER | change)
    assert settings.remote_storage_url is None
    assert any("tiered storage stays off because" in remark and words in remark for remark in settings.remarks)


def test_a_missing_package_gives_the_command_that_installs_it(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(extras, "_is_installed", lambda module: False)
    with pytest.raises(UsageError, match="not installed: obstore") as raised:
        open_store("s3://bucket", {})
    assert raised.value.hint.endswith("obstore")
    assert any("not installed: obstore" in remark for remark in _of_file(IN_S3).remarks)
