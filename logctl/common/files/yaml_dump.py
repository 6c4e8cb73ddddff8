"""Formats documents as YAML, with libyaml's emitter."""

from __future__ import annotations

import yaml


class _Dumper(yaml.CSafeDumper):
    def represent_scalar(self, tag: str, value: str, style: str | None = None) -> yaml.ScalarNode:
        """Write a surrogate, which stands for a byte that is not UTF-8 and which YAML lacks, as \\udcXX."""
        return super().represent_scalar(tag, value.encode(errors="backslashreplace").decode(), style)


def dump_yaml(document: object) -> str:
    """Return the document in block style and in ASCII, with its keys in their order."""
    return yaml.dump(document, Dumper=_Dumper, sort_keys=False)
