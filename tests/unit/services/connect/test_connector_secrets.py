"""What is masked in the settings of connectors, and in texts that quote them."""

from __future__ import annotations

import pytest

from logctl.admin.changes.registry import find
from logctl.admin.changes.state_check import agrees
from logctl.services.connect.admin.plugins import rules_from
from logctl.services.connect.model.masked_texts import masked_text
from logctl.services.connect.model.masking import DEFAULT_RULES, MaskingRules, masked_value, secrets_in
from logctl.tui.forms.fields import mask_secrets
from logctl.tui.forms.generic_form import GenericForm
from logctl.tui.forms.tasks import ChangeTask


@pytest.mark.parametrize(
    "name",
    ["database.password", "producer.override.sasl.jaas.config", "aws.secret.access.key", "snowflake.private.key",
     "value.converter.basic.auth.user.info", "DB_PASSWORD", "splunk.hec.token", "keyfile", "azure.account.key"],
)  # fmt: skip
def test_a_name_can_make_the_whole_value_secret(name):
    assert masked_value(name, "hunter2") == "(not shown)"


@pytest.mark.parametrize(
    "template",
    [
        "postgresql://ann:{}@db:5432/shop",
        "redis://:{}@cache",
        "jdbc:postgresql://db:5432/shop?user=ann&password={}&ssl=true",
        "jdbc:sqlserver://db:1433;user=ann;Password={{{}}};encrypt=true",
        "jdbc:oracle:thin:ann/{}@db:1521/shop",
        'PlainLoginModule required username="ann" password="{}";',
        "PlainLoginModule required username='ann' password = '{}';",
        "AccountName=shop;AccountKey={};EndpointSuffix=core",
        '{{"type": "account", "private_key": "{}"}}',
        "Accept:text/plain,Authorization: Bearer {}",
    ],
)
@pytest.mark.parametrize("secret", ["hunter2", "12345", "p@ss/w=rd"])
def test_a_secret_inside_a_value_is_masked_there_and_in_traces(template, secret):
    value, masked = template.format(secret), template.format("(not shown)")
    assert secret not in masked_value("connection", value)
    assert masked_text(value) == masked_text(masked) == masked
    assert masked_text(f"refused: {secret}.", secrets_in({"connection": value})) == "refused: (not shown)."


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("database.password", "${file:/etc/db.properties:password}"),
        ("database.password", ""),
        ("url", "jdbc:postgresql://db/shop?password=${env:DB}"),
        ("url", "postgresql://ann:${env:DB}@db/shop"),
        ("url", "postgresql://ann:${file:/etc/db:password}@db/shop"),
        ("url", "jdbc:postgresql://db:5432,[::1]:5433/shop?user=ann&ssl=true&connectTimeout=5"),
        ("schema.registry.url", "https://registry:8081/"),
        ("topics", "orders, refunds"),
        ("topics.regex", r"shop\.(a|b).*"),
        ("table.name.format", "kafka_${topic}"),
        ("file", "/var/lib/in.txt"),
        ("poll.interval.ms", "5000"),
        ("anything", "true"),
        ("key.converter", "org.apache.kafka.connect.storage.StringConverter"),
        ("primary.key.mode", "record_key"),
        ("header.converter", "org.apache.kafka.connect.storage.SimpleHeaderConverter"),
        ("header.converter.schemas.cache.size", "100"),
        ("transforms.headerToField.type", "org.example.HeaderToField$Value"),
        ("bootstrap.servers", "a:9092, b:9092"),
        ("database", "/var/lib/shop.db"),
    ],
)
def test_other_values_are_shown(name, value):
    assert masked_value(name, value) == value


def test_a_short_secret_is_not_masked_inside_other_words():
    secrets = secrets_in({"password": "postgres"})
    assert masked_text("org.postgresql.Driver: postgres", secrets) == "org.postgresql.Driver: (not shown)"


def test_the_types_of_transformations_and_converters_count():
    config = {"connector.class": "Sink", "transforms.seal.type": "Seal", "value.converter": "Sealed"}
    rules = rules_from(config, {"Sink": ["pin"], "Seal": ["cipher"], "Sealed": ["salt"]}, DEFAULT_RULES)
    assert rules.passwords == {"pin", "transforms.seal.cipher", "value.converter.salt"}


def test_without_the_types_every_setting_of_the_plugin_is_masked():
    rules = rules_from({"connector.class": "Sink"}, {"Sink": None}, DEFAULT_RULES)
    assert [masked_value(name, "x", rules) for name in ("topics", "mode")] == ["x", "(not shown)"]


@pytest.mark.parametrize(
    ("name", "value", "masked"),
    [
        ("a.headers", "Authorization: Token SECRET1", "*"),
        ("a.headers", "Content-Type:application/json,DD-API-KEY:SECRET1", "*"),
        ("a.headers", "Cookie: session=SECRET1", "*"),
        ("ssl.key.pem", "-----BEGIN PRIVATE KEY-----\nSECRET1", "*"),
        ("saslAuthKey", "SECRET1", "*"),
        ("oauth2.client.key", "SECRET1", "*"),
        ("gcs.private_key_base64", "SECRET1==", "*"),
        ("project", "SECRET1a2b3c4d5e6f", "*"),
        ("batch.size", "SECRET1", "*"),
        ("host", "ann:SECRET1@db", "*"),
        ("p.password", "${env:A:-SECRET1}", "*"),
        ("p.password", "${DB_PASSWORD:-SECRET1}", "*"),
        ("p.password", "${DB_PASSWORD:SECRET1}", "*"),
        ("k.name", "${env:A:-SECRET1}", "*"),
        ("http.header.x-api-name", "SECRET1", "*"),
        ("http.header.X-Client-Id", "SECRET1", "*"),
        ("camel.sink.endpoint.x.header.apikey.name", "SECRET1", "*"),
        ("w.database", "scott/SECRET1", "*"),
        ("connection.user", "scott:SECRET1", "*"),
        ("url", "jdbc:sqlserver://db;user=u;password=one SECRET1;encrypt=true", "jdbc:sqlserver://db;*"),
        ("url", "jdbc:postgresql://db/shop?password=ab;SECRET1", "jdbc:postgresql://db/shop?*"),
        ("url", "jdbc:sqlserver://db;password=a@SECRET1", "*"),
        ("url", "redis://SECRET1/x@cache:6379", "*"),
        ("url", "redis://SECRET1@cache:6379", "redis://*@cache:6379"),
        ("webhookUrl", "https://hooks.invalid/services/T0/SECRET1", "https://hooks.invalid/*"),
        ("url", "https://api.invalid?code=SECRET1", "https://api.invalid?*"),
    ],
)
def test_what_is_not_known_to_be_harmless_is_masked_in_the_value_and_in_traces(name, value, masked):
    masked = masked.replace("*", "(not shown)")
    assert masked_value(name, value) == masked_value(name, masked) == masked
    secret = next(word for word in ("SECRET1a2b3c4d5e6f", "SECRET1") if word in value)
    assert "SECRET" not in masked_text(f"{value} was refused\nbad key {secret}", secrets_in({name: value}))


@pytest.mark.parametrize(
    "text",
    [
        "Authorization: ApiKey SECRET",
        "Ocp-Apim-Subscription-Key:SECRET",
        "jdbc:sqlserver://db;password=one SECRET;encrypt=true",
        "jdbc:postgresql://db/shop?password=ab;SECRET",
        "https://SECRET@host/x",
        "-----BEGIN RSA PRIVATE KEY-----\nab\nSECRET\n-----END RSA PRIVATE KEY-----",
    ],
)
def test_the_value_of_a_config_provider_is_masked_in_a_trace_by_its_form(text):
    assert "SECRET" not in masked_text(f"Exception: {text}\n\tat a.B")
    assert masked_text(f"Exception: {text}\n\tat a.B").endswith("at a.B")


def test_short_values_and_common_words_of_unknown_settings_stay_in_a_trace():
    secrets = secrets_in({"copies": "1", "query": "select id from orders", "url": "https://vault/x"})
    secrets |= secrets_in({"url": "jdbc:sqlserver://db;password={a};rest}"})
    trace = "not a row from orders at vault (Task.java:1)"
    assert masked_text(trace, secrets) == trace


def test_a_context_names_secret_and_harmless_settings_but_cannot_show_a_password():
    rules = MaskingRules(frozenset(["pin"]), masked=("tenant.*",), shown=("*",))
    shown = [name for name in ("tenant.name", "pin", "db.password", "query") if masked_value(name, "x", rules) == "x"]
    assert shown == ["query"]


@pytest.mark.parametrize("journalled", ["https://ann:(not shown)@vault/a", "https://token@vault/a"])
def test_the_state_in_a_plan_that_masked_less_agrees_with_the_present_state(journalled):
    seen = {"config": {"url": masked_value("url", "https://ann:s3cr3t@vault/a")}}
    assert agrees(seen, {"config": {"url": journalled}})
    assert not agrees(seen, {"config": {"url": journalled.replace("vault", "other")}})


def test_the_dashboards_form_shows_only_harmless_settings():
    form = GenericForm(ChangeTask(find("connector", "set")), {})
    typed = ("tasks.max=4", "headers=Api-Key:SECRET", "url=https://SECRET")
    [field] = [field for field in form.fields({}) if field.name == "settings"]
    assert mask_secrets(" ".join(typed), field.is_secret_pair) == f"tasks.max=4 headers={'•' * 14} url={'•' * 14}"
    request = form.request({"connector": "sink", "settings": typed, "unset": (), "pattern": False})
    assert request.task.command_line(request.arguments).endswith("sink tasks.max=4 headers=prompt: url=prompt:")


def test_a_reference_to_what_is_no_variable_name_is_masked():
    assert masked_value("p.password", "${env:A-default}") == "(not shown)"
