"""KSQL's functions for bytes and their encodings."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.expression_text import filled, once, unless
from logctl.services.sql.model.ksql.casts import FROM_BASE64
from logctl.services.sql.model.ksql.signatures import FunctionForm as Form
from logctl.services.sql.model.ksql.signatures import chosen

_UTF8_SEQUENCE: Final = "[CD].(?:[89AB].)?|E.(?:[89AB].){{0,2}}|F[0-4](?:[89AB].){{0,3}}|.."
_DECODED: Final = (
    "array_to_string(list_transform(regexp_extract_all(hex({{0}}), '{}'),"
    " lambda _h: coalesce(try(decode(unhex(_h))), '\ufffd')), '')"
)
_TO_TEXT: Final = {
    "utf8": f"coalesce(try(decode({{0}})), {_DECODED.format(_UTF8_SEQUENCE)})",
    "ascii": _DECODED.format(".."),
    "hex": "hex({0})",
    "base64": "to_base64({0})",
}
_TO_BYTES: Final = {
    "utf8": "encode({0})",
    "ascii": r"encode(regexp_replace({0}, '[^\x00-\x7f]', '?', 'g'))",
    "hex": unless("length({0}) % 2 = 1", "unhex({0})", "the number of hex digits is odd"),
    "base64": FROM_BASE64,
}
_WRITTEN_HEX: Final = (  # 0x1F or X'1F'
    "CASE WHEN starts_with({0}, '0x') THEN unhex({0}[3:]) ELSE "
    + _TO_BYTES["hex"].format(r"regexp_replace({0}, '^[xX]''(.*)''$', '\1')")
    + " END"
)
_LOOSE_BASE64: Final = FROM_BASE64.format("regexp_replace(translate({0}, '-_', '+/'), '=.*|[^A-Za-z0-9+/]', '', 'g')")
_REVERSED: Final = "unhex(array_to_string(list_reverse(regexp_extract_all(hex({0}), '..')), ''))"
_UUID: Final = "CASE WHEN octet_length({0}) = 16 THEN CAST(CAST(hex({0}) AS UUID) AS VARCHAR) END"


def _recoded(value: str, encoding: SqlExpression, templates: Mapping[str, str]) -> str:
    return once(
        value, lambda name: chosen(encoding, "encoding", {key: sql.format(name) for key, sql in templates.items()})
    )


def _encode(text: SqlExpression, source: SqlExpression, target: SqlExpression) -> str:
    data = _recoded(text.sql, source, {**_TO_BYTES, "hex": _WRITTEN_HEX, "base64": _LOOSE_BASE64})
    recoded = _recoded(data, target, {**_TO_TEXT, "hex": "lower(hex({0}))"})
    return unless(f"lower({source.sql}) = lower({target.sql})", recoded, "the encodings are equal")


def _number_from_bytes(type_: str, size: int) -> list[Form]:
    number = unless(f"octet_length({{0}}) <> {size}", f"CAST(CAST({{0}} AS BIT) AS {type_})", "wrong number of bytes")

    def in_order(data: SqlExpression, order: SqlExpression) -> str:
        return filled(number, _recoded(data.sql, order, {"big_endian": "{0}", "little_endian": _REVERSED}))

    return [Form("BYTES", type_, number), Form("BYTES STRING", type_, in_order)]


BYTES_FUNCTIONS: Final[dict[str, list[Form]]] = {
    "TO_BYTES": [Form("STRING STRING", "BLOB", lambda text, encoding: _recoded(text.sql, encoding, _TO_BYTES))],
    "FROM_BYTES": [Form("BYTES STRING", "VARCHAR", lambda data, encoding: _recoded(data.sql, encoding, _TO_TEXT))],
    "ENCODE": [Form("STRING STRING STRING", "VARCHAR", _encode)],
    "INT_FROM_BYTES": _number_from_bytes("INTEGER", 4),
    "BIGINT_FROM_BYTES": _number_from_bytes("BIGINT", 8),
    "DOUBLE_FROM_BYTES": _number_from_bytes("DOUBLE", 8),
    "MD5": [Form("STRING", "VARCHAR", "md5({0})")],
    "UUID": [Form("BYTES", "VARCHAR", _UUID)],
}
