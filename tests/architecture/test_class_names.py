"""One class, one name: a reader who meets a public class, or searches for it, finds one definition."""

from __future__ import annotations

import ast
from collections import defaultdict

import pytest
from support.syntax_trees import IN_ONE_WORKER, syntax_trees

pytestmark = [pytest.mark.slow, IN_ONE_WORKER]

SCHEMAS = ("logctl/wire/messages/", "logctl/wire/stored/")
"""Kafka's schemas name the structs of each message, and use a name for several of them."""


def public_classes(tree: ast.Module) -> list[str]:
    return [node.name for node in tree.body if isinstance(node, ast.ClassDef) and not node.name.startswith("_")]


def test_a_public_class_name_is_defined_once() -> None:
    files = defaultdict(list)
    for name, tree in syntax_trees().items():
        if not name.startswith(SCHEMAS):
            for public in public_classes(tree):
                files[public].append(name)
    assert len(files) > 500
    shared = {public: names for public, names in files.items() if len(names) > 1}
    assert not shared, "give each of these classes a name of its own"
