"""A proxy in front of each broker that delays or loses the requests of chosen clients."""

import select
import socket
import struct
import threading
from collections import defaultdict
from contextlib import suppress
from typing import NamedTuple

from logctl.wire.api import API

_LOOPBACK = "127.0.0.1"


class Outage(NamedTuple):
    """These brokers get the API's requests late. Without a delay, the proxy closes the connection instead."""

    api: str
    delay_s: float | None = None
    brokers: tuple[int, ...] = (1, 2, 3)


class LossyProxy:
    """`outages` and `requests` are by client id. `requests` has the API and the broker of each request so far."""

    def __init__(self, bootstrap):
        self.outages, self.requests = {}, defaultdict(set)
        self.address_map, self._listeners = {}, []
        for broker, address in enumerate(bootstrap.split(","), 1):
            listener = socket.create_server((_LOOPBACK, 0))
            port = int(address.rpartition(":")[2])
            for host in _LOOPBACK, "localhost":
                self.address_map[f"{host}:{port}"] = f"{_LOOPBACK}:{listener.getsockname()[1]}"
            self._listeners.append(listener)
            threading.Thread(target=self._accept, args=(listener, broker, port), daemon=True).start()

    def close(self):
        for listener in self._listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()

    def _accept(self, listener, broker, port):
        with suppress(OSError):
            while True:
                threading.Thread(target=self._relay, args=(listener.accept()[0], broker, port), daemon=True).start()

    def _relay(self, client, broker, port):
        with suppress(OSError), client, socket.create_connection((_LOOPBACK, port)) as node:
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                frame = _read_frame(client)
                key, _, _, length = struct.unpack_from(">hhih", frame, 4)
                api, client_id = API[key].name, frame[14 : 14 + length].decode()
                self.requests[client_id].add((api, broker))
                outage = self.outages.get(client_id)
                is_hit = outage and outage.api == api and broker in outage.brokers
                if is_hit and (outage.delay_s is None or _hangs_up(client, outage.delay_s)):
                    return
                node.sendall(frame)
                client.sendall(_read_frame(node))


def _hangs_up(client, within_s):
    poll = select.poll()
    poll.register(client, select.POLLRDHUP)
    return bool(poll.poll(within_s * 1000))


def _read_frame(connection):
    prefix = connection.recv(4, socket.MSG_WAITALL)
    size = int.from_bytes(prefix)
    if not size or len(body := connection.recv(size, socket.MSG_WAITALL)) < size:
        raise ConnectionResetError
    return prefix + body
