"""Apache's distributed Connect worker as a service, and its plugins."""

from typing import Final

KAFKA_VERSION: Final = "4.3.1"
"""The release that the plugins with short names are tested with. The file connector needs a worker of its release."""
