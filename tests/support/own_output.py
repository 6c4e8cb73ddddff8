"""Separates what logctl printed from the logs of the independent client that earlier tests used in this process."""

import re

_LIBRDKAFKA_LOG = re.compile(r"%\d\|\d+\.\d+\|[A-Z_]+\|.*\n")
"""Until a client is collected, its threads log to descriptor 2. logctl itself does not use librdkafka."""


def own_output(capfd):
    """Return what was written to stdout and stderr, without the log lines of librdkafka."""
    out, err = capfd.readouterr()
    return out, _LIBRDKAFKA_LOG.sub("", err)
