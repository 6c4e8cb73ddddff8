"""A command that edits the file of contexts changes only its own lines."""

import pytest

from logctl.admin.contexts import contexts
from logctl.admin.contexts.contexts import Context, update_contexts
from logctl.common.errors import UsageError

TEXT = """\
# Our clusters. Ask the platform team.
contexts:
    # production
    prod:
        guard: confirm   # careful
        bootstrap_servers: "k1:9092"
        properties:
            client.id: 'ops'

    # staging, rebuilt every night
    stage:
        bootstrap_servers: s1:9092
current: prod  # the default
"""


@pytest.fixture
def file(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    contexts.path().parent.mkdir(mode=0o700)
    contexts.path().touch(0o600)
    return contexts.path()


def edited(name, **fields):
    return lambda known: known.with_context(known.named(name)._replace(**fields))


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
@pytest.mark.parametrize(
    ("change", "old", "new"),
    [
        (lambda known: known.with_current("stage"), "current: prod  #", "current: stage #"),
        (edited("prod", cluster_id="abc"), "'ops'\n", "'ops'\n        cluster_id: abc\n"),
        (edited("prod", properties={}), "        properties:\n            client.id: 'ops'\n", ""),
        (lambda known: known.without("stage"), "    stage:\n        bootstrap_servers: s1:9092\n", ""),
    ],
)
def test_comments_order_and_quotes_stay(file, change, old, new, newline):
    file.write_bytes(TEXT.replace("\n", newline).encode())
    _, after = update_contexts(change)
    assert file.read_bytes().decode() == TEXT.replace(old, new).replace("\n", newline)
    assert contexts.load() == after


@pytest.mark.parametrize("text", ["", "# nothing yet", "contexts: {}\n"])
@pytest.mark.parametrize("value", ["on", "010", "null", "a: b # c", "1:30", "zwei\nZeilen ü", ""])
def test_a_new_context_reads_back_as_written(file, text, value):
    file.write_text(text)
    added = Context("no", "k:1", properties={"client.id": value})
    update_contexts(lambda known: known.with_context(added))
    assert contexts.load().named("no").properties == added.properties
    assert ("# nothing yet" in file.read_text()) == text.startswith("#")


def test_an_edit_that_an_anchor_would_spread_is_refused(file):
    file.write_text(text := "contexts:\n  a: &a {bootstrap_servers: 'k:1'}\n  b: *a\n")
    with pytest.raises(UsageError):
        update_contexts(edited("a", cluster_id="abc"))
    assert file.read_text() == text
