"""Gives the processes of `write_data.py` a neutral user and host name. Names in records cannot be replaced later."""

import socket

from logctl.common.system import users

users.user_name = lambda: "operator"
users.machine_name = socket.gethostname = lambda: "example"
