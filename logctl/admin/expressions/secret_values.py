"""Secrets among a playbook's variables: parameters of type `secret`, and output of steps with `hide_output`.

They are `Secret` objects, revealed only while an expression is evaluated. The reader allows them only in conditions, in
the words of a command, and in the arguments that a change hides, so they cannot reach a title, a message or a plan.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, Final

from logctl.common.errors import OperationFailed
from logctl.security.secrets import HIDDEN, Secret

SECRET_PLACES: Final = (
    "use a playbook's secrets only in conditions, in `run`, as a user's `password`, and as the value of a secret "
    "setting, such as ssl.key.password"
)


def secrets_in(value: Any) -> Iterator[str]:
    """The texts of the secrets in a variable, or in a table of variables."""
    if isinstance(value, Secret):
        yield value.reveal()
    elif isinstance(value, Mapping):
        for inner in value.values():
            yield from secrets_in(inner)


def evaluate[Result](
    expression: Callable[[Mapping[str, Any]], Result], names: Iterable[str], values: Mapping[str, Any]
) -> Result:
    """Evaluate an expression that reads `names`. Raises OperationFailed, without quoting a secret."""
    read = {name: values[name] for name in names if name in values}
    try:
        return expression(_revealed(read))
    except OperationFailed:
        secret = sorted(name for name, value in read.items() if any(secrets_in(value)))
        if not secret:
            raise
    hint = (
        "the playbook expression's error is hidden because it could contain a secret; "
        "to see the error, test the expression with a dummy text parameter in place of the secret"
    )
    raise OperationFailed(
        f"a playbook expression that reads a secret (variable: {', '.join(secret)}) failed or gave an invalid value",
        hint,
    )


def _revealed(value: Any) -> Any:
    if isinstance(value, Mapping):
        return {name: _revealed(inner) for name, inner in value.items()}
    return value.reveal() if isinstance(value, Secret) else value


def mask(text: str, values: Mapping[str, Any]) -> str:
    """Replace the secrets of the variables in the output of a command."""
    for secret in sorted({secret.strip() for secret in secrets_in(values)} - {""}, key=len, reverse=True):
        text = text.replace(secret, HIDDEN)
    return text


def mask_lines(text: str, values: Mapping[str, Any]) -> str:
    """The same for output that arrives line by line: each line of a secret is replaced by itself."""
    lines = {line.strip() for secret in secrets_in(values) for line in secret.splitlines()}
    return mask(text, {line: Secret(line) for line in lines if line in text})
