"""Makes the paths that logctl generated in a secured data folder follow a move or a copy of the folder.

The first user's properties name the folder's former path, also in a folder of an earlier release. That file is written
last, so that the next start repeats an interrupted change.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Final

from logctl.common.errors import OperationFailed
from logctl.local import local_nodes, start_options
from logctl.local.secured_folder import TLS_FOLDER, admin_properties

_TRUSTSTORE: Final = "ssl.truststore.location"
_AUTHORITY: Final = f"{TLS_FOLDER}/ca.pem"
_GENERATED: Final = (_AUTHORITY, f"{TLS_FOLDER}/node.pem", "logins/metrics.password")


def former_path(folder: Path) -> Path | None:
    """Return the path that the folder's generated files name, unless that path is the folder."""
    authority = local_nodes.read_properties(admin_properties(folder)).get(_TRUSTSTORE, "")
    if not authority.endswith(f"/{_AUTHORITY}"):
        return None
    former = Path(authority).parent.parent
    return None if local_nodes.is_same_path(former, folder) else former


def follow(folder: Path, former: Path) -> None:
    """Rewrite the stored settings and the users' properties. Raises OperationFailed."""
    paths = {str(old / name): str(folder / name) for old in (former, former.resolve()) for name in _GENERATED}

    def followed(settings: Mapping[str, str]) -> dict[str, str]:
        return {name: paths.get(text, text) for name, text in settings.items()}

    before = start_options.load(folder)
    of_nodes = {node_id: followed(own) for node_id, own in before.of_nodes.items()}
    if (after := before._replace(settings=followed(before.settings), of_nodes=of_nodes)) != before:
        start_options.save(folder, after)
    admin = admin_properties(folder)
    old_line, new_line = (f"{_TRUSTSTORE}={(place / _AUTHORITY).as_posix()}" for place in (former, folder))
    for path in sorted(admin.parent.glob("*.properties"), key=lambda path: path == admin):
        try:
            if old_line in (text := path.read_text(encoding="utf-8", errors="replace")):
                local_nodes.write_private(path, text.replace(old_line, new_line))
        except OSError as error:
            raise OperationFailed(
                f"cannot store the new path of the data folder in {path}: {error.strerror}",
                "make the folder's files writable for this user, and repeat the command",
            ) from error
