"""Registering and deleting schemas, and setting levels and modes."""

from __future__ import annotations

import json

import pytest
from support.clusters.registry import Reply, avro_record, running_registry
from support.clusters.subjects import ADDRESS, CUSTOMER, NOT_FOUND, contents, logctl, order_file, proxy

pytestmark = pytest.mark.slow


@pytest.fixture
def orders(registry):
    """Versions 1 and 2 of the subject orders, with the ids 1 and 2."""
    registry.register("orders", avro_record("a"))
    registry.register("orders", avro_record("a", "b"))
    return registry


@pytest.fixture
def referenced(registry):
    registry.register("address", ADDRESS)
    registry.register("customer", CUSTOMER, references=[("Address", "address", 1)])
    return registry


def test_a_second_registration_changes_nothing(registry, tmp_path):
    file = order_file(tmp_path, id="int")
    assert "registered version 1 of subject orders, id 1" in logctl("schema", "register", "orders", file).err
    again = logctl("schema", "register", "orders", file, "-o", "json")
    assert not again.json["changed"]
    assert "has this schema as version 1, id 1" in again.err


def test_the_preview_shows_the_diff_and_registers_nothing(registry, tmp_path):
    logctl("schema", "register", "orders", order_file(tmp_path, id="int", note="string"))
    file = order_file(tmp_path, id="long", note="string")
    done = logctl("schema", "register", "orders", file, "--dry-run", "--exit-code", code=3)
    _title, _, service, *preview = done.out.splitlines()
    assert service.startswith("schema registry: http://127.0.0.1:")
    assert preview[0] == f"register {file} as version 2 of subject orders"
    assert [line for line in preview if line.startswith(("  - ", "  + "))] == [
        '  -    {"name": "id", "type": "int"},',
        '  +    {"name": "id", "type": "long"},',
    ]
    assert registry.get("/subjects/orders/versions") == [1]


def test_an_incompatible_schema_is_refused_in_the_preview_with_its_field(orders, tmp_path):
    done = logctl("schema", "register", "orders", order_file(tmp_path, total="int"), "--dry-run", code=1)
    assert "is not BACKWARD compatible with subject orders" in done.err
    assert "total" in done.err


def test_an_invalid_schema_is_a_usage_error_that_names_the_file(registry, tmp_path):
    file = order_file(tmp_path, id="integer")
    assert f"{file}: " in logctl("schema", "register", "orders", file, code=2).err
    assert registry.get("/subjects") == []


def test_a_reference_is_registered_with_the_number_of_the_latest_version(registry):
    arguments = "schema", "register", "customer", "-", "--format", "avro", "--reference", "Address=a:b"
    assert "Address=a:b:latest names a version" in logctl(*arguments, stdin=CUSTOMER.encode(), code=1).err
    registry.register("a:b", ADDRESS)
    logctl(*arguments, stdin=CUSTOMER.encode())
    stored = registry.get("/subjects/customer/versions/1")
    assert stored["references"] == [{"name": "Address", "subject": "a:b", "version": 1}]


def test_undoing_a_registration_soft_deletes_the_version_and_keeps_the_level(registry, tmp_path):
    assert "has no versions yet" in logctl("schema", "compatibility", "FULL", "orders").err
    logctl("schema", "register", "orders", order_file(tmp_path, id="int"))
    logctl("audit", "undo", "last", "-y")
    assert (registry.get("/subjects"), registry.get("/subjects?deleted=true")) == ([], ["orders"])
    assert registry.get("/config/orders")["compatibilityLevel"] == "FULL"


def test_a_plan_file_is_stale_when_another_schema_took_its_version(orders, tmp_path):
    plan = tmp_path / "plan.json"
    plan.write_text(logctl("schema", "register", "orders", order_file(tmp_path, a="int"), "--dry-run", "-ojson").out)
    orders.register("orders", avro_record("a", "b", "c"))
    assert "its latest version is now 3" in logctl("schema", "register", "--plan", plan, code=9).err
    assert orders.get("/subjects/orders/versions") == [1, 2, 3]


def test_a_plan_file_runs_only_on_its_registry(orders, tmp_path):
    plan = tmp_path / "plan.json"
    plan.write_text(logctl("schema", "delete", "orders", "--dry-run", "-o", "json").out)
    with running_registry() as other:
        logctl("schema", "delete", "--plan", plan, "-y", "--registry", other.url, code=2)
    logctl("schema", "delete", "--plan", plan, "-y")
    assert orders.get("/subjects") == []


def test_a_registration_whose_response_was_lost_is_verified_by_a_resume(registry, tmp_path):
    def lose_response(method: str, path: str) -> Reply | None:
        if (method, path) != ("POST", "/subjects/orders/versions"):
            return None
        registry.register("orders", file.read_text())
        return Reply(0, None)

    file = order_file(tmp_path, id="int")
    with proxy(registry, lose_response) as url:
        assert "audit resume" in logctl("schema", "register", "orders", file, "--registry", url, code=6).err
        assert "has this schema as version 1" in logctl("audit", "resume", "last").err
    assert registry.get("/subjects/orders/versions") == [1]


def test_a_request_is_repeated_while_the_registry_has_no_writer(registry, tmp_path):
    refusals = [Reply(500, {"error_code": 50004, "message": "Leader not known"})] * 2
    with proxy(registry, lambda method, path: refusals.pop() if refusals and method == "PUT" else None) as url:
        logctl("schema", "compatibility", "FULL", "--global", "--registry", url)
    assert (refusals, registry.get("/config")["compatibilityLevel"]) == ([], "FULL")


@pytest.mark.parametrize("flags", [(), ("--version", 1)])
def test_undoing_a_soft_deletion_restores_versions_ids_and_settings(orders, flags):
    orders.call("PUT", "/config/orders", {"compatibility": "FULL"})
    before = contents(orders)
    logctl("schema", "delete", "orders", *flags, code=5)
    logctl("schema", "delete", "orders", *flags, "-y")
    assert orders.send("GET", "/subjects/orders/versions/1").status == 404
    assert "soft-deleted already" in logctl("schema", "delete", "orders", *flags).err
    logctl("audit", "undo", "last", "-y")
    assert contents(orders) == before


def test_a_subjects_level_stays_until_the_permanent_deletion(orders):
    orders.call("PUT", "/config/orders", {"compatibility": "FULL"})
    assert "FULL will apply" in logctl("schema", "delete", "orders", "--dry-run").out
    logctl("schema", "delete", "orders", "-y")
    assert orders.get("/config/orders") == {"compatibilityLevel": "FULL"}
    assert "compatibility FULL" in logctl("schema", "delete", "orders", "--permanent", "--dry-run").out
    logctl("schema", "delete", "orders", "--permanent", "-y")
    assert orders.send("GET", "/config/orders").code == 40408


def test_a_level_that_a_registry_drops_with_a_soft_deletion_is_reported_and_restored(orders):
    def drop_level(method: str, path: str) -> None:
        if (method, path) == ("DELETE", "/subjects/orders"):
            orders.call("DELETE", "/config/orders")

    orders.call("PUT", "/config/orders", {"compatibility": "FULL"})
    with proxy(orders, drop_level) as url:
        done = logctl("schema", "delete", "orders", "-y", "--registry", url)
        assert "also deleted the subject-level settings" in done.out + done.err
        logctl("audit", "undo", "last", "-y", "--registry", url)
    assert orders.get("/config/orders") == {"compatibilityLevel": "FULL"}


def test_permanent_deletion_is_destructive_and_cannot_be_undone(orders):
    arguments = "schema", "delete", "orders", "--permanent"
    assert "destructive, cannot be undone" in logctl(*arguments, "--dry-run").out
    logctl(*arguments, "--confirm", "orders")
    assert orders.get("/subjects?deleted=true") == []
    assert "irreversible" in logctl("audit", "undo", "last", "-y", code=1).err
    assert "subject orders does not exist" in logctl(*arguments, code=1).err
    assert "nothing to do" in logctl(*arguments, "--if-exists").err


def test_a_plan_file_does_not_delete_a_subject_that_was_created_again(orders, tmp_path):
    plan = tmp_path / "plan.json"
    plan.write_text(logctl("schema", "delete", "orders", "--permanent", "--dry-run", "-o", "json").out)
    logctl("schema", "delete", "orders", "--permanent", "-y")
    orders.register("orders", avro_record("x"))
    orders.register("orders", avro_record("y"))
    assert "version 1 now has the schema id 3" in logctl("schema", "delete", "--plan", plan, "-y", code=9).err


def test_a_referenced_schema_is_deleted_only_with_its_referrers(referenced):
    before = contents(referenced)
    assert "address:1 is referenced by customer:1" in logctl("schema", "delete", "address", "-y", code=1).err
    logctl("schema", "delete", "address", "customer", "-y")
    assert referenced.get("/subjects") == []
    logctl("audit", "undo", "last", "-y")
    assert contents(referenced) == before


def test_a_soft_deleted_referrer_prevents_permanent_deletion(referenced):
    logctl("schema", "delete", "customer", "-y")
    assert "referenced by customer:1" in logctl("schema", "delete", "address", "--permanent", "-y", code=1).err


def test_referrers_are_named_below_a_prefix_and_without_optional_paths(referenced):
    def lacking(method: str, path: str) -> Reply | None:
        return NOT_FOUND if path.startswith(("/schemas?", "/mode")) or path.endswith("/referencedby") else None

    with proxy(referenced, lacking, "/apis/ccompat/v7") as url:
        assert "referenced by customer:1" in logctl("schema", "delete", "address", "--registry", url, code=1).err
        logctl("schema", "delete", "customer", "--registry", url, "-y")
    assert referenced.get("/subjects") == ["address"]


def test_a_weaker_level_needs_a_confirmation_and_can_be_undone(orders):
    logctl("schema", "compatibility", "FULL_TRANSITIVE", "orders")
    logctl("schema", "compatibility", "default", "orders", code=5)
    logctl("schema", "compatibility", "default", "orders", "-y")
    assert orders.send("GET", "/config/orders").status == 404
    logctl("audit", "undo", "last", "-y")
    assert (
        "already has compatibility FULL_TRANSITIVE"
        in logctl("schema", "compatibility", "FULL_TRANSITIVE", "orders").err
    )


def test_the_registry_level_changes_only_with_global(registry):
    assert "give either subject names or --global" in logctl("schema", "compatibility", "NONE", "-y", code=2).err
    logctl("schema", "compatibility", "NONE", "--global", "-y")
    assert registry.get("/config")["compatibilityLevel"] == "NONE"


def test_a_read_only_mode_refuses_changes_in_their_preview(orders, tmp_path):
    logctl("schema", "mode", "READONLY", "--global", "-y")
    for change in (
        ("register", "new", order_file(tmp_path)),
        ("delete", "orders"),
        ("compatibility", "FULL", "orders"),
    ):
        assert "the schema registry is in mode READONLY" in logctl("schema", *change, "--dry-run", code=1).err
    logctl("audit", "undo", "last", "-y")
    assert orders.get("/mode") == {"mode": "READWRITE"}


@pytest.mark.parametrize("flags", [("--force",), ("--allow", "import-over-schemas")])
def test_the_mode_import_is_refused_where_schemas_exist(orders, flags):
    for target in ("orders", "--global"):
        assert "--allow import-over-schemas" in logctl("schema", "mode", "IMPORT", target, "-y", code=5).err
    logctl("schema", "mode", "IMPORT", "orders", *flags, "-y")
    assert orders.get("/mode/orders") == {"mode": "IMPORT"}


def test_the_read_only_switch_refuses_a_registration(registry, tmp_path, monkeypatch):
    monkeypatch.setenv("LOGCTL_READ_ONLY", "1")
    logctl("schema", "register", "orders", order_file(tmp_path), "-y", code=5)
    assert registry.get("/subjects") == []


@pytest.mark.parametrize("subject", ["a/b c.proto", "100%?x=1#[y]", "..", "größe"])
def test_a_subject_may_have_any_printable_name(registry, tmp_path, subject):
    logctl("schema", "register", subject, order_file(tmp_path, id="int"))
    assert logctl("schema", "list", subject, "-o", "name").out == f"{subject}\n"
    assert json.loads(logctl("schema", "show", subject).out)["name"] == "Order"
    logctl("schema", "delete", subject, "--permanent", "-y")
    assert registry.get("/subjects?deleted=true") == []


@pytest.mark.parametrize("level", [{}, {"compatibility": "FULL"}])
@pytest.mark.parametrize(
    "change", [("delete", "orders"), ("compatibility", "NONE", "orders"), ("register", "orders", "FILE")]
)
def test_an_undo_keeps_the_setting_normalize(registry, tmp_path, change, level):
    if change[0] != "register":
        registry.register("orders", avro_record("a"))
    registry.call("PUT", "/config/orders", {"normalize": True, **level})
    before = registry.get("/config/orders")
    logctl("schema", *(order_file(tmp_path, id="int") if word == "FILE" else word for word in change), "-y")
    logctl("audit", "undo", "last", "-y")
    assert registry.get("/config/orders") == before


def test_returning_to_the_default_level_keeps_the_setting_normalize(orders):
    orders.call("PUT", "/config/orders", {"normalize": True, "compatibility": "FULL"})
    logctl("schema", "compatibility", "default", "orders", "-y")
    assert orders.get("/config/orders") == {"normalize": True}
