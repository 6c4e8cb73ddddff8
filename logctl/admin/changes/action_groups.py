"""The groups of actions that readers of stored plans must know.

Listings and health checks read many plans, and would import most kinds to ask each action for its facts. Any other
property of an action belongs in its `ActionFacts`.
"""

from typing import Final

REASSIGNING: Final = ("replicas.move", "move.cancel")
ROLLING: Final = ("restart.node", "service.restart", "program.replace", "engine.switch")
RECOVERING_QUORUM: Final = ("metadata-log.recover",)
SWITCHING_SHARING: Final = ("sharing.start", "sharing.stop")
EDITING_SETTINGS: Final = ("config.change",)
"""The argument `changes` has the values of settings."""
CLEANING_UP: Final = ("throttles.restore", "min-isr.restore")
"""These steps clean up after earlier steps, and so are due again whenever an earlier step is."""
AUXILIARY: Final = ("throttles.set", "min-isr.lower", *CLEANING_UP)
"""These steps only serve the other steps of their plan."""
