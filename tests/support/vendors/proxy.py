"""A proxy in front of each broker of a cluster, whose subclasses rewrite requests and responses."""

from __future__ import annotations

import re
import socket
import threading
from collections.abc import Iterable
from contextlib import suppress
from functools import partial

from support.fakes.scripted import response_frame

from logctl.wire.api import API
from logctl.wire.frames import read_request_header, read_response_header, request_frame

LOOPBACK = "127.0.0.1"


class RewritingProxy:
    """A method such as `on_list_offsets(request, forward)` answers an API; `forward()` returns the broker's response.

    `apis` names the APIs that are offered, each as `Name` or as `Name:HIGHEST_VERSION`.
    """

    cluster_id = ""
    host = LOOPBACK
    apis = ""

    def __init__(self, broker_ports: Iterable[int]) -> None:
        self._listeners = {port: socket.create_server((LOOPBACK, 0)) for port in broker_ports}
        self._ports = {port: listener.getsockname()[1] for port, listener in self._listeners.items()}
        for port, listener in self._listeners.items():
            threading.Thread(target=self._accept, args=(listener, port), daemon=True).start()

    @property
    def context_options(self) -> str:
        """The options with which `logctl context add` reaches the proxy."""
        mapping = "" if self.host == LOOPBACK else f" --map-address {self.host}={LOOPBACK}"
        return f"-b {self.host}:{next(iter(self._ports.values()))}{mapping}"

    def close(self) -> None:
        for listener in self._listeners.values():
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()

    def _accept(self, listener: socket.socket, port: int) -> None:
        with suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(listener.accept()[0], port), daemon=True).start()

    def _serve(self, client: socket.socket, port: int) -> None:
        with suppress(OSError), client, socket.create_connection((LOOPBACK, port)) as broker:
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                frame = _read_frame(client)
                header, position = read_request_header(frame)
                api = API[header.api_key]
                request = api.request.decode(frame, header.version, position)[0]
                forward = partial(_exchange, broker, header, request)
                handler = getattr(self, "on" + re.sub("([A-Z])", r"_\1", api.name).lower(), None)
                response = handler(request, forward) if handler else forward()
                self._rewrite_identity(response)
                version = 0 if api.name == "ApiVersions" and response.error_code else header.version
                client.sendall(response_frame(api.key, version, header.correlation_id, response))

    def _rewrite_identity(self, response) -> None:
        if hasattr(response, "cluster_id"):
            response.cluster_id = self.cluster_id
        for node in (response, *getattr(response, "brokers", ()), *getattr(response, "coordinators", ())):
            if getattr(node, "port", None) in self._ports:
                node.host, node.port = self.host, self._ports[node.port]

    def on_api_versions(self, request, forward):
        response = forward()
        highest = dict(entry.partition(":")[::2] for entry in self.apis.split())
        response.api_keys = [entry for entry in response.api_keys if API[entry.api_key].name in highest]
        for entry in response.api_keys:
            entry.max_version = int(highest[API[entry.api_key].name] or entry.max_version)
        response.supported_features, response.finalized_features = [], []
        return response


def _exchange(broker: socket.socket, header, request):
    broker.sendall(request_frame(*header, request))
    frame, api = _read_frame(broker), API[header.api_key]
    _, position = read_response_header(frame, api.key, header.version)
    is_version_refused = api.name == "ApiVersions" and any(frame[position : position + 2])
    return api.response.decode(frame, 0 if is_version_refused else header.version, position)[0]


def _read_frame(connection: socket.socket) -> bytes:
    size = int.from_bytes(connection.recv(4, socket.MSG_WAITALL))
    if not size or len(frame := connection.recv(size, socket.MSG_WAITALL)) < size:
        raise ConnectionResetError
    return frame
