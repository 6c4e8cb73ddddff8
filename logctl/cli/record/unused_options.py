"""Warns of the options of `record consume` that other options leave without effect."""

from __future__ import annotations

from collections.abc import Collection
from types import SimpleNamespace

from logctl.cli.shell.output import warn
from logctl.common.unused_options import warn_of_unused

_TEXT_FORMATS = ("hex", "base64", "json")
"""The formats that only the output applies; filters see the formats of numbers too."""


def warn_of_consume_options(given: SimpleNamespace, typed: Collection[str], template: str | None) -> None:
    """`given`: the command's parameters. `typed`: the names of those on the command line. `template`: that of --format
    or --print."""
    if given.from_beginning:
        warn_of_unused(warn, "with --from-beginning", {"--from": "start" in typed and given.start != "beginning"})
    if given.timeout_ms is not None:
        warn_of_unused(warn, "with --timeout-ms", {"--idle": given.idle})
    form = given.form.value
    null = {"--null-value": given.null_value}
    encodings = {"--key-format": given.key_form in _TEXT_FORMATS, "--value-format": given.value_form in _TEXT_FORMATS}
    layout = {"--format": given.shape, f"-o {form}": form != "value"}
    if given.count:
        is_json = form == "json" and template is None and not given.formatter
        unshown = layout | {"-o json": not is_json and form == "json", "--property": given.formatter}
        warn_of_unused(warn, "with --count", unshown | null | encodings)
    elif given.formatter:
        warn_of_unused(warn, "with --property", layout | null | encodings)
    elif template is not None:
        shows_text = any(field in template for field in ("%k", "%s", "%h"))
        warn_of_unused(warn, "with --format", {f"-o {form}": form != "value"} | ({} if shows_text else null))
    elif form in ("json", "yaml", "raw"):
        warn_of_unused(warn, f"with -o {form}", null | (encodings if form == "raw" else {}))
    elif form == "value":
        is_searched = any((given.key, given.key_regex, given.search))
        of_keys = {
            "--key-format": encodings["--key-format"] or (given.key_form not in (None, "string") and not is_searched),
            "--decode-key": given.decode_key and not is_searched,
        }
        warn_of_unused(warn, "on an output without keys; add --print key or -o json", of_keys)
