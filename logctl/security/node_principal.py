"""The principal of the nodes that `logctl up` runs. No SCRAM login gets it."""

from typing import Final

NODE_USER: Final = "__logctl_node"
NODE_PRINCIPAL: Final = f"User:{NODE_USER}"
NODE_RULE: Final = f"RULE:CN=[^,]*,OU=nodes/{NODE_USER}/"
"""For ssl.principal.mapping.rules: admits the certificates that `logctl tls init` makes for nodes, and no others."""
