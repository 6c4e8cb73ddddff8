"""`record consume` and `record copy` warn when they look for a text in binary values."""

from support.fixtures.cli import make_topic

WARNING = "searched only as stored bytes"


def test_consume_and_copy_warn_once_of_binary_values(logctl, topic, name):
    documents = '{"id":4711}\n' * 2
    assert logctl("record", "produce", topic, "--value-format", "msgpack", stdin=documents).code == 0
    for options in (("--search", "4711"), ("--grep", "id", "--count"), ("--search", "re:4711", "--newest", "1")):
        read = logctl("record", "consume", topic, *options)
        assert (read.code, read.err.count(WARNING)) == (0, 1)
    make_topic(logctl, f"{name}-out", "--partitions", "1")
    for options in (("--dry-run",), ("--yes",), ("--yes", "-n", "1")):
        copied = logctl("record", "copy", topic, f"{name}-out", "--search", "4711", *options)
        assert WARNING in " ".join((copied.out + copied.err).split())
    assert copied.code == 0


def test_a_key_filter_warns_of_binary_keys(logctl, topic, name):
    typed = "--key-format", "long"
    lines = "".join(f"{number}:text\n" for number in range(30_000))
    assert logctl("record", "produce", topic, *typed, "-K", ":", stdin=lines).code == 0
    for options in (("--key", "42"), ("--search", "key=42"), ("--key-regex", "^42$")):
        assert "--key-format" in logctl("record", "consume", topic, *options).err
        read = logctl("record", "consume", topic, *options, *typed)
        assert (read.out, WARNING in read.err) == ("text\n", False)
    make_topic(logctl, f"{name}-out", "--partitions", "1")
    copied = logctl("record", "copy", topic, f"{name}-out", "--key", "42", "--dry-run")
    assert "--key-format" in copied.out + copied.err
