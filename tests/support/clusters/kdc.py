"""A Kerberos realm for tests: MIT's KDC on loopback, with all files in one folder."""

import os
import shutil
import socket
import subprocess
from contextlib import contextmanager
from pathlib import Path

import pytest
from support.ports import free_port
from support.waiting import wait_until

REALM = "LOGCTL.TEST"
_CONFIG = """
[libdefaults]
default_realm = {realm}
dns_lookup_kdc = false
dns_uri_lookup = false
dns_canonicalize_hostname = false
qualify_shortname = ""
rdns = false
udp_preference_limit = 1
[realms]
{realm} = {{
kdc = 127.0.0.1:{port}
kdc_listen = 127.0.0.1:{port}
kdc_tcp_listen = 127.0.0.1:{port}
database_name = {folder}/principals
key_stash_file = {folder}/stash
}}
[logging]
kdc = FILE:{folder}/kdc.log
"""


def _program(name):
    return shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin") or pytest.skip(f"{name} of Kerberos is missing")


def _run(name, *arguments):
    subprocess.run([_program(name), *map(str, arguments)], check=True, capture_output=True)


class Realm:
    def __init__(self, folder: Path):
        self.folder = folder
        self.config = folder / "krb5.conf"

    def keytab(self, principal):
        """The keytab of a principal, which is created at the first call."""
        path = self.folder / f"{principal.replace('/', '-')}.keytab"
        if not path.exists():
            _run("kadmin.local", "addprinc", "-randkey", principal)
            _run("kadmin.local", "ktadd", "-k", path, principal)
        return path

    def kinit(self, principal, *options):
        _run("kinit", *options, "-kt", self.keytab(principal), principal)

    def login_module(self, principal):
        options = f'useKeyTab=true storeKey=true keyTab="{self.keytab(principal)}" principal="{principal}@{REALM}"'
        return f"com.sun.security.auth.module.Krb5LoginModule required {options};"


@contextmanager
def running_kdc(folder: Path):
    """The environment names the realm meanwhile, also for the processes that are started."""
    pytest.importorskip("gssapi", reason="the extra kerberos is not installed")
    realm, port = Realm(folder), free_port()
    realm.config.write_text(_CONFIG.format(realm=REALM, port=port, folder=folder))

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("KRB5_CONFIG", str(realm.config))
        patch.setenv("KRB5_KDC_PROFILE", str(realm.config))
        patch.setenv("KRB5CCNAME", f"FILE:{folder}/tickets")
        patch.setenv("KRB5RCACHEDIR", str(folder))
        patch.setenv("JAVA_TOOL_OPTIONS", f"-Djava.security.krb5.conf={realm.config}")
        _run("kdb5_util", "create", "-s", "-P", "for-tests")
        with subprocess.Popen([_program("krb5kdc"), "-n"], stderr=subprocess.DEVNULL) as kdc:
            try:
                wait_until(listens, "the KDC")
                yield realm
            finally:
                kdc.kill()
