"""Reads the commands that warnings and explanations of ACLs advise."""

import shlex


def advised(advice: str) -> list[list[str]]:
    """Return the arguments of each command at the end of the advice."""
    return [shlex.split(line)[1:] for line in advice[advice.index("logctl acl ") :].split(" && ")]
