"""Compatible changes that corrupt values, in `schema check` and `schema register`."""

from __future__ import annotations

import pytest
from support.clusters.registry import Reply
from support.clusters.subjects import logctl, order_file, proxy


def amount(scale):
    return {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": scale}


@pytest.fixture
def rescaled(registry, tmp_path):
    """Return a file whose field `net` has another scale than in version 1 of the subject."""
    registry.register("orders", order_file(tmp_path, net=amount(2)).read_text())
    return order_file(tmp_path, net=amount(4))


def test_a_check_fails_for_a_change_of_stored_values(registry, rescaled):
    arguments = "schema", "check", rescaled, "--subject", "orders"
    assert "net: the decimal's scale is 2" in logctl(*arguments, "--no-strict").err
    registry.call("PUT", "/config/orders", {"compatibility": "NONE"})
    result = logctl(*arguments, "-o", "json", code=1).json
    assert result["compatible"]
    assert [(one["name"], one["version"], one["kind"]) for one in result["hazards"]] == [
        ("net", 1, "DECIMAL_SCALE_CHANGED")
    ]


def test_a_change_of_stored_values_is_registered_only_on_request(registry, rescaled):
    assert "net" in logctl("schema", "register", "orders", rescaled, "--strict", code=1).err
    logctl("schema", "register", "orders", rescaled, code=5)
    assert registry.get("/subjects/orders/versions") == [1]
    assert "net: the decimal's scale" in logctl("schema", "register", "orders", rescaled, "--no-strict").err
    assert registry.get("/subjects/orders/versions") == [1, 2]
    logctl("schema", "register", "orders", rescaled, "--strict")
    logctl("schema", "check", rescaled, "--subject", "orders", "--strict")


def test_a_rollback_and_a_soft_deleted_version_are_compared(registry, rescaled, tmp_path):
    logctl("schema", "register", "orders", rescaled, "--no-strict")
    check = "schema", "check", order_file(tmp_path, net=amount(2)), "--subject", "orders", "--strict", "-o", "json"
    assert [one["version"] for one in logctl(*check, code=1).json["hazards"]] == [2]
    registry.call("DELETE", "/subjects/orders")
    assert [one["version"] for one in logctl(*check, code=1).json["hazards"]] == [2]


def test_a_number_of_any_earlier_version_or_file_counts_as_used(registry, tmp_path):
    files = [tmp_path / f"{number}.proto" for number in range(3)]
    for file, body in zip(files, ("string mail = 2;", "", "string phone = 2;"), strict=True):
        file.write_text(f'syntax = "proto3"; message M {{ {body} }}')
    for file in files[:2]:
        logctl("schema", "register", "m", file, "--strict")
    for earlier in (("--subject", "m"), ("--against", files[0], "--against", files[1])):
        [hazard] = logctl("schema", "check", files[2], *earlier, "--strict", "-o", "json", code=1).json["hazards"]
        assert (hazard["name"], hazard["version"]) == ("M.phone", 1)


def test_strict_does_not_pass_a_version_that_cannot_be_compared(registry, rescaled):
    unparsed = Reply(200, {"subject": "orders", "version": 1, "id": 1, "schema": "{"})
    with proxy(
        registry, lambda method, path: unparsed if path.startswith("/subjects/orders/versions/") else None
    ) as url:
        arguments = "schema", "check", rescaled, "--subject", "orders", "--registry", url, "-o", "json"
        assert [one["kind"] for one in logctl(*arguments, "--strict", code=1).json["hazards"]] == ["NOT_COMPARED"]
