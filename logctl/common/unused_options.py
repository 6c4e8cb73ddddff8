"""The sentence about options that were given, and have no effect."""

from __future__ import annotations

from collections.abc import Callable, Mapping


def unused(condition: str, given: Mapping[str, object]) -> tuple[str, ...]:
    """Return the warning that names the given options, or nothing if none was given. `condition` ends the sentence:
    'without --drain'. `given`: the value of each option; None, False and an empty list mean that it was left out."""
    names = [
        name for name, value in given.items() if value is not None and value is not False and value not in ((), [])
    ]
    if not names:
        return ()
    *first, last = names
    subject = f"{', '.join(first)} and {last} have" if first else f"{last} has"
    return (f"{subject} no effect {condition}",)


def warn_of_unused(warn: Callable[[str], None], condition: str, given: Mapping[str, object]) -> None:
    """Pass the warning of `unused` to `warn`, if there is a warning."""
    for sentence in unused(condition, given):
        warn(sentence)
