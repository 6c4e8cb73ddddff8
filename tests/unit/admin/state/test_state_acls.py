"""ACLs in state files: presets, their limit, the folded export, and the scopes of many owners."""

import json
import random

import pytest
from jsonschema import Draft202012Validator

from logctl.admin.acls.rules import OPERATIONS, Rule
from logctl.admin.changes.documents import documents_in
from logctl.admin.state import acl_presets, entries, files
from logctl.admin.state.access_plans import declared_rules
from logctl.admin.state.acl_folding import folded_acls
from logctl.admin.state.acl_presets import TooManyAcls, expand_preset, preset_fields, presets
from logctl.admin.state.files import OwnerScope, RulePattern, declared_in
from logctl.admin.state.lint import lint_state
from logctl.admin.state.scope_patterns import ScopeIndex, scope_findings
from logctl.common.errors import UsageError
from tools.state_schema import state_schema


def read(*documents):
    return declared_in(documents_in("\n---\n".join(map(json.dumps, documents)), "a.yaml"))


def random_arguments(chance, preset):
    """Return a value for every option of the preset."""
    names = {"principal": ["User:a", "User:*", "User:CN=b,O=c"], "host": ["*", "10.0.0.1", "10.0.0.0/8"]}
    arguments = {}
    for name, field in preset_fields(preset).items():
        if field.type is tuple:
            arguments[name] = chance.sample(names.get(name.removeprefix("deny_"), "abcde"), chance.randint(1, 3))
        else:
            texts = ["literal", "prefixed"] if name == "pattern" else "ab"
            arguments[name] = chance.choice([True, False] if field.type is bool else texts)
    return arguments


@pytest.mark.parametrize("preset", presets())
def test_a_preset_with_all_options_is_read_and_counted_exactly(preset, monkeypatch):
    validator = Draft202012Validator(state_schema())
    for seed in range(5):
        arguments = random_arguments(random.Random(seed), preset)
        document = {
            "owner": "a",
            "acls": [{"preset": preset, **arguments}],
            "topics": [{"name": "a", "description": "A."}],
        }
        validator.validate(document)
        rules = expand_preset(preset, arguments)
        monkeypatch.setattr(acl_presets, "EXPANDED_ACLS_MAX", len(rules))
        assert set(declared_rules(read(document))) == set(rules)
        listed = {"principal": "User:a", "resource_type": "cluster", "operation": ["alter"]}
        with pytest.raises(TooManyAcls):
            read(document, {"owner": "b", "acls": [listed]})


def test_too_many_acls_are_refused_before_any_entry_is_expanded(tmp_path, monkeypatch):
    monkeypatch.delattr(entries, "preset_rules")
    names = [f"a{number}" for number in range(1000)]
    entry = {"preset": "consumer", "principal": [f"User:{name}" for name in names], "topic": names}
    (tmp_path / "a.yaml").write_text(json.dumps({"owner": "a", "acls": [entry]}))
    (tmp_path / "b.yaml").write_text("owner: a: b")
    assert "2,000,000 ACLs" in lint_state([str(tmp_path)], None, {})[0]["message"]
    with pytest.raises(TooManyAcls):
        files.read_acls(str(tmp_path / "a.yaml"))


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(25))
def test_a_folded_export_declares_exactly_the_same_acls(seed):
    chance = random.Random(seed)
    chosen = chance.choices([*presets()], k=4)
    rules = [rule for preset in chosen for rule in expand_preset(preset, random_arguments(chance, preset))]
    odd = [{"principal": "user:a"}, {"principal": "User:a "}, {"host": "::1"}, {"host": "db"}, {"permission": "deny"}]
    odd_names = [{"resource_name": name} for name in ("*", "a*", " a", "a,b", "a-", "null", "${a}")]
    for change in chance.sample(odd + odd_names, 4):
        rules += [rule._replace(**change) for rule in rules[:12] if rule.resource_type != "cluster"]
    rules += [rule._replace(operation=chance.choice(("all", *OPERATIONS[rule.resource_type]))) for rule in rules[::9]]
    rules = sorted({rule for rule in rules if chance.random() < 0.9})
    entries = folded_acls(rules)
    assert sorted(declared_rules(read({"owner": "a", "acls": entries}))) == rules
    assert folded_acls(reversed(rules)) == entries


def test_every_preset_is_folded_into_its_entry():
    entries = [
        {"preset": "consumer", "principal": ["User:a", "User:b"], "topic": ["x", "y"], "group": "g"},
        {"preset": "consumer", "principal": "User:c", "topic": "x", "pattern": "prefixed", "host": "10.0.0.1"},
        {"preset": "producer", "principal": "User:d", "topic": "x", "transactional_id": "t", "idempotent": True},
        {"preset": "streams", "principal": "User:e", "application": "s", "input_topic": "x", "output_topic": "y"},
        {"preset": "team", "principal": "User:f"},
        {"preset": "team", "principal": "User:g", "read_only": True},
        {"principal": "User:h", "resource_type": "topic", "resource_name": "x", "operation": ["alter", "delete"]},
    ]
    assert {entry.get("preset") for entry in entries} >= presets().keys()
    assert folded_acls(declared_rules(read({"owner": "a", "acls": entries}))) == entries


def test_an_acl_may_be_in_the_scopes_of_those_owners_that_declare_it():
    entry = {"principal": "User:a", "resource_type": "group", "resource_name": "g", "operation": "read"}
    first, second = ({"owner": owner, "scope": {"acls": "User:a"}, "acls": [entry]} for owner in "ab")
    assert len(read(first, second).items) == 1
    with pytest.raises(UsageError, match="claimed by two owners"):
        read(first, second | {"acls": []})
    with pytest.raises(UsageError, match="declared twice"):
        read(first, second, second)


def findings(patterns, resources):
    try:
        return list(scope_findings(patterns, "topic", resources))
    except UsageError as error:
        return error.message


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["topics", "acls"])
def test_the_index_of_scopes_agrees_with_trying_every_pattern(kind):
    chance, parts = random.Random(1), ["a", "b", "ab", ".", ".*", "*", "*", "?", "[ab]", "[!a]", "[", "]", "|"]

    def text(parts):
        return "".join(chance.choices(parts, k=chance.randint(1, 4)))

    resources = [text("ab.") for _ in range(40)] + [text(parts) for _ in range(20)]
    owners = {str(number): [text(parts), text(parts)] for number in range(200)}
    if kind == "acls":
        resources = [Rule(text("ab"), "*", "topic", name, "literal", "read", "allow") for name in resources]
        owners = {owner: [RulePattern(text("ab**"), "topic", texts[0])] for owner, texts in owners.items()}
    index = ScopeIndex(owners)
    samples, claimants = index.samples(resources), {resource: index.owners_of(resource) for resource in resources}
    for owner, patterns in owners.items():
        assert findings(patterns, samples[owner]) == findings(patterns, resources)
        for resource in resources:
            assert (owner in claimants[resource]) == OwnerScope({kind: patterns}).covers(kind, resource)
