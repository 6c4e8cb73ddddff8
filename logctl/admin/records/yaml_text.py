"""Records as YAML."""

from __future__ import annotations

import yaml

from logctl.admin.records.text import Forms, Writer, as_item
from logctl.common.files.exact_json import Number
from logctl.wire.records import Record


def as_yaml(forms: Forms) -> Writer:
    """A writer of YAML: each record an entry of one long list."""

    class Dumper(yaml.SafeDumper):
        """The safe one, which writes numbers of JSON as they stand there."""

    def number(dumper: Dumper, value: Number) -> yaml.ScalarNode:
        kind = "int" if value.encoded_json.removeprefix("-").isdecimal() else "float"
        return dumper.represent_scalar(f"tag:yaml.org,2002:{kind}", value.encoded_json)

    Dumper.add_representer(Number, number)

    def entry(topic: str, partition: int, record: Record) -> bytes:
        item = as_item(topic, partition, record, forms)
        text: str = yaml.dump([item], Dumper=Dumper, sort_keys=False, allow_unicode=True, default_flow_style=False)
        return text.encode("utf-8", "backslashreplace")

    return entry
