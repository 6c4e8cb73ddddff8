"""IP addresses and ranges (KIP-1276) in ACLs and quotas, compared by value and not by their spelling."""

from __future__ import annotations

import re
from functools import lru_cache
from ipaddress import IPv4Network, IPv6Network, ip_network
from typing import Final

_FORM: Final = re.compile(r"(?P<address>[0-9A-Fa-f:.]+)(?:%[\w.-]+)?(?P<length>/[0-9]{1,3})?")
_LEADING_ZEROS: Final = re.compile(r"\b0{1,2}(?=[0-9])")


@lru_cache(maxsize=4096)
def network_of(text: str) -> IPv4Network | IPv6Network | None:
    """The range that the text names, of size one for an address; None for a host name or any other text.

    As in Java, an IPv4 address mapped to IPv6 is the IPv4 address, and the parts of a range may have leading zeros."""
    found = _FORM.fullmatch(text)
    if found is None:
        return None
    address, length = found.groups()
    try:
        network = ip_network(_LEADING_ZEROS.sub("", address) + length if length else address, strict=False)
    except ValueError:
        return None
    if isinstance(network, IPv6Network) and (mapped := network.network_address.ipv4_mapped):
        return None if length else IPv4Network(mapped)
    return network


def includes(outer: str, inner: str) -> bool:
    """Whether the address or range `outer` has every address of `inner`."""
    wide, narrow = network_of(outer), network_of(inner)
    if wide is None or narrow is None:
        return False
    return narrow.network_address in wide and narrow.prefixlen >= wide.prefixlen


def java_spelling(text: str) -> str:
    """'::1' -> '0:0:0:0:0:0:0:1', the only spelling of an address that Apache Kafka's authorizer matches. Ranges and
    other texts stay as they are."""
    network = network_of(text)
    if network is None or "/" in text:
        return text
    address = network.network_address.exploded
    if network.version == 4:
        return address
    _, percent, zone = text.partition("%")
    return ":".join(f"{int(group, 16):x}" for group in address.split(":")) + percent + zone
