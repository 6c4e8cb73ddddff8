"""`admin/` and `cli/shell/` know services only through the list in `admin/plugins.py`.

The tests look at imports, and at each text that is a name rather than a sentence: one or two words, such as a key, a
compared value or a command. They allow help texts, messages, advised commands and comments that mention a
service, the names of variables and functions, and the texts in `ALLOWED`.
"""

from __future__ import annotations

import ast
import re

import pytest
from support.syntax_trees import IN_ONE_WORKER, ROOT, nodes_of

from logctl.admin.plugins import SERVICES, plugins

pytestmark = [pytest.mark.slow, IN_ONE_WORKER]

LIST = "logctl/admin/plugins.py"
SHARED = ("logctl/admin/", "logctl/cli/shell/")
HOMONYMS = {"stream", "table", "rows", "subject", "subjects", "schema"}
"""Names that services declare and that have a general meaning too: Kafka Streams, a format of output, the subject of a
finding, a JSON schema. They count only at the start of a command or an action: 'schema list', 'subject.delete'."""
ALLOWED = {
    LIST: set(SERVICES) - {"exporter"},  # the exporter declares nothing under the name of its folder
    # Records are decoded with any schema registry; its client is in `schemas/`.
    "logctl/admin/records/record_view.py": {"registry"},
    # Released names of client properties, and prefixes of the properties of other clients.
    "logctl/admin/contexts/edits.py": {"connect.url", "schema.registry.url", "backup_store", "backup-store"},
    # The commands that lack flags for a cluster; test_advised_commands.py compares them with the shell.
    "logctl/admin/contexts/target.py": {"connect plugin", "metrics setup", "mirror run", "sql run"},
    # `state diff` has the flags of `state export`, which no declaration covers.
    "logctl/admin/catalogue/state.py": {"schemas", "connectors"},
    # A field of every context.
    "logctl/admin/contexts/context_file.py": {"backup_store"},
    "logctl/admin/contexts/property_names.py": {"schema.registry.basic.auth.user.info", "schema.registry.", "metrics."},
}


def shared_texts() -> list[tuple[str, str]]:
    advised = {call.args[0] for _, call in nodes_of(ast.Call) if getattr(call.func, "id", "") == "Command"}
    constants = (entry for entry in nodes_of(ast.Constant) if entry[1] not in advised)
    return [(path, node.value) for path, node in constants if path.startswith(SHARED) and isinstance(node.value, str)]


def declared_names() -> set[str]:
    names = set()
    for plugin in plugins():
        records = (*plugin.state_sections, *plugin.query_fields, plugin.check, plugin.address)
        names |= {record.name for record in records if record} | {command.word for command in plugin.commands}
        names |= {*plugin.resources, *plugin.views, *(plugin.check.cause_kinds if plugin.check else ())}
    return names


def test_the_list_names_every_service() -> None:
    folders = {path.parent.name for path in (ROOT / "logctl/services").glob("*/__init__.py")} - {"runtime"}
    assert sorted(SERVICES) == sorted(folders)


def test_shared_code_imports_no_service() -> None:
    imported = [
        (path, f"{node.module}.{alias.name}" if isinstance(node, ast.ImportFrom) else alias.name)
        for path, node in nodes_of(ast.Import, ast.ImportFrom)
        for alias in node.names
    ]
    assert [(path, name) for path, name in imported if path.startswith(SHARED) and "logctl.services" in name] == []


def test_shared_code_has_no_module_of_a_service_as_text() -> None:
    module = re.compile(rf"logctl\.services|^\.({'|'.join(SERVICES)})\.")
    assert [(path, text) for path, text in shared_texts() if module.search(text)] == [(LIST, "logctl.services")]


def test_shared_code_has_no_table_or_branch_for_a_name_that_a_service_declares() -> None:
    names = declared_names()
    as_word = "|".join(map(re.escape, names - HOMONYMS))
    as_start = "|".join(map(re.escape, names - {"stream"}))
    pattern = re.compile(rf"(--)?({as_word})([ ._-][\w.-]*)?|({as_start})[ .][a-z][\w.-]*")
    found: dict[str, set[str]] = {}
    for path, text in shared_texts():
        if pattern.fullmatch(text):
            found.setdefault(path, set()).add(text)
    assert found == ALLOWED


def test_no_two_declarations_have_the_same_name() -> None:
    words = [command.word for plugin in plugins() for command in plugin.commands]
    assert len(words) == len(set(words))
