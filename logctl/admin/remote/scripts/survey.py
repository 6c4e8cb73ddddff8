"""Prints the files and the log directories of a node as JSON, with the fields of `MachineSurvey`."""

import glob
import json
import os
import pwd
import re
import sys
from typing import Any


def read(path: str) -> "str | None":
    try:
        with open(path, encoding="utf-8", errors="surrogateescape", newline="") as file:
            return file.read()
    except (FileNotFoundError, NotADirectoryError):
        return None


def values(name: str, text: "str | None") -> "list[str]":
    return [value.strip() for value in re.findall(rf"(?m)^\s*(?:{name})\s*[=:](.*)", text or "")]


def certificate_in(keystore: str) -> str:
    """Return the first certificate, or '' without a readable one. The private key stays on the machine."""
    try:
        found = re.search(r"-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----", read(keystore) or "")
    except OSError:
        return ""
    return found[0] if found else ""


def owner(path: str) -> str:
    uid = os.stat(path).st_uid
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:
        return str(uid)


def main(home: str, settings: str, removed: str, unit: str, keystore: str, truststore: str, *directories: str) -> None:
    report: dict[str, Any] = {"settings_text": read(settings), "unit_text": read(unit), "truststore": read(truststore)}
    report.update(has_keystore=os.path.exists(keystore), has_records=False, has_dynamic_voters=False)
    report.update(certificate=certificate_in(keystore))
    report.update(units=[os.path.basename(path) for path in glob.glob(glob.escape(home) + "/*.service")])
    report.update(is_decommissioned=report["settings_text"] is None and os.path.exists(removed))
    report.update(cluster_id=None, directory_id=None, directories={}, owners={}, open_modes={}, with_lost_and_found=[])
    own = [
        path.strip()
        for text in values(r"log\.dirs?|metadata\.log\.dir", report["settings_text"])
        for path in text.split(",")
    ]
    for directory in (*own, *directories):
        meta, log = read(directory + "/meta.properties"), directory + "/__cluster_metadata-0/"
        state = "not formatted" if os.path.isdir(directory) else "missing"
        report["directories"][directory] = state if meta is None else "formatted"
        if os.path.isdir(directory + "/lost+found"):
            report["with_lost_and_found"].append(directory)
        if meta is not None:
            report["owners"][directory] = owner(directory + "/meta.properties")
            if os.stat(directory).st_mode & 0o001:
                report["open_modes"][directory] = f"{os.stat(directory).st_mode & 0o777:04o}"
        if meta is not None and (report["cluster_id"] is None or os.path.isdir(log)):
            report["cluster_id"] = "".join(values(r"cluster\.id", meta)[:1])
            report["directory_id"] = "".join(values(r"directory\.id", meta)[:1])
        for name in os.listdir(log) if os.path.isdir(log) else ():
            is_snapshot = name.endswith(".checkpoint") and not name.startswith("0" * 20)
            report["has_records"] |= is_snapshot or (name.endswith(".log") and os.path.getsize(log + name) > 0)
        report["has_dynamic_voters"] |= bool(re.search(r'"data_version"\s*:\s*1', read(log + "quorum-state") or ""))
    print(json.dumps(report))


if __name__ == "__main__":
    main(*sys.argv[1:])
