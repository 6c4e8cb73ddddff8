"""How much a node holds on to, counted: the entries of everything that can be reached from its parts.

Where memory would say that something grows, this says what: `Replicas.dict: 40` are 40 more entries in dictionaries of
`Replicas`. What belongs to the simulation or to the interpreter is not looked into.
"""

from __future__ import annotations

import gc
from collections import Counter, deque
from types import BuiltinFunctionType, FrameType, FunctionType, GeneratorType, ModuleType
from typing import Any

_CONTAINERS = (dict, list, set, frozenset, tuple, deque)
_CLOSED = (type, ModuleType, BuiltinFunctionType, FrameType, GeneratorType)
_FOREIGN = ("logctl.engine.simulation", "support", "asyncio", "random", "test")


def entries(*roots: Any) -> Counter[str]:
    """The number of entries by the class that holds the container, and the container's own."""
    found: Counter[str] = Counter()
    seen: set[int] = set()
    left = [(type(root).__name__, root) for root in roots]
    while left:
        holder, each = left.pop()
        if id(each) in seen or isinstance(each, _CLOSED) or type(each).__module__.startswith(_FOREIGN):
            continue
        seen.add(id(each))
        if isinstance(each, _CONTAINERS):
            found[f"{holder}.{type(each).__name__}"] += len(each)
        elif not isinstance(each, FunctionType):
            holder = type(each).__name__
        inside = each.__closure__ or () if isinstance(each, FunctionType) else gc.get_referents(each)
        left += [(holder, one) for one in inside]
    return found
