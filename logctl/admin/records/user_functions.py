"""The user's own Python functions that decode keys or values, as the property logctl.format names them."""

from __future__ import annotations

import importlib
import importlib.util
import json
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from pathlib import Path
from types import ModuleType
from typing import Any, Final

from logctl.admin.records.document_formats import PlainDocument
from logctl.common.errors import UsageError
from logctl.common.files.json_text import without_doubles

_FORMS: Final = "write python:/path/to/file.py:FUNCTION, or python:MODULE:FUNCTION for an installed module"


@cache
def user_function(location: str) -> Callable[[bytes], Any]:
    """Load FILE.py:FUNCTION or MODULE:FUNCTION. Raises UsageError."""
    source, _, name = location.rpartition(":")
    lead = f"logctl.format: the function {location} cannot be loaded"
    if not source or not name.isidentifier():
        raise UsageError(f"{lead}: it needs a file or a module, and a name", _FORMS)
    try:
        function = getattr(_of_file(source) if source.endswith(".py") else importlib.import_module(source), name, None)
    except (Exception, SystemExit) as error:
        raise UsageError(f"{lead}: {type(error).__name__}: {error}", _FORMS) from None
    if not callable(function):
        raise UsageError(f"{lead}: {source} has no function {name}", _FORMS)
    return function  # type: ignore[no-any-return]


@cache
def _of_file(file: str) -> ModuleType:
    path = Path(file).expanduser()
    if not path.is_absolute():  # otherwise the working folder would choose the code
        raise ValueError("the path must be absolute, or begin with ~")
    spec = importlib.util.spec_from_file_location(f"_logctl_format_{len(sys.modules)}", path)
    assert spec is not None
    assert spec.loader is not None
    module = sys.modules[spec.name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def function_document(data: bytes, location: str) -> Any:
    """Return the function's result as a document. A result that is JSON text stands for its document. Raises
    ValueError if the function raises, and UsageError if the function cannot be loaded."""
    function = user_function(location)
    try:
        result = function(bytes(data))
        if isinstance(result, bytes):
            with suppress(UnicodeDecodeError):
                result = result.decode()
        if isinstance(result, str):
            with suppress(ValueError):
                result = json.loads(result, object_pairs_hook=without_doubles)
        return PlainDocument(result).document
    except (Exception, SystemExit) as error:
        raise ValueError(f"the function {location} failed: {type(error).__name__}: {error}") from None
