"""Message classes are loaded and compiled on first use."""

from __future__ import annotations

import subprocess
import sys


def test_nothing_is_loaded_or_compiled_before_it_is_needed() -> None:
    """Naming an API must not cost the import of ninety modules."""
    script = (
        "import sys; from logctl.wire.api import API; API[3].versions;"
        "assert not any(name.startswith('logctl.wire.messages.') for name in sys.modules);"
        "API[3].request; assert 'logctl.wire.codec' not in sys.modules;"
        "loaded = [name for name in sys.modules if name.startswith('logctl.wire.messages.')];"
        "assert loaded == ['logctl.wire.messages.metadata'], loaded"
    )
    subprocess.run([sys.executable, "-c", script], check=True)
