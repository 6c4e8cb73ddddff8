"""The errors that `logctl.api`, `logctl.embedded` and the pytest fixtures raise, for the programs that use them."""

from logctl.common.errors import *  # noqa: F403
