"""List, check, register, delete and copy the schemas of a schema registry."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Literal

from logctl.admin.catalogue.read_registry import RowsFact, read
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.common.errors import UsageError
from logctl.services.registry.admin.listing import CHECKED, DIFF, EXPORTED, SCHEMAS, SETTINGS, SUBJECTS, ListedSubject

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session

_Level = Literal["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"]
_Subject = Annotated[str, Argument("The name of the subject.", "SUBJECT")]
_Subjects = Annotated[tuple[str, ...], Argument("The names of the subjects.", "SUBJECT")]
_Patterns = Annotated[tuple[str, ...], Argument("Subject names or shell patterns. Default: all subjects.", "SUBJECT")]
_SchemaFile = Annotated[str, Argument("The schema file; '-' reads stdin.", "FILE")]
_Format = Annotated[
    Literal["avro", "json", "protobuf"] | None,
    Argument("The schema file's format. Default: from its extension, .avsc, .json or .proto.", option="--format"),
]
_References = Annotated[
    Mapping[str, str] | None,
    Argument(
        "A registered schema that the schema file refers to. NAME is the Avro type name, Protobuf import or JSON "
        "Schema $ref in the file. Default VERSION: the latest.",
        "NAME=SUBJECT[:VERSION]",
    ),
]
_Strict = Annotated[
    bool | None,
    Argument(
        "A compatible change fails if it alters stored values, such as a decimal's scale, a timestamp's unit or a "
        "reused field number. --strict also fails for a changed default, and --no-strict for neither.",
        option="--strict/--no-strict",
    ),
]
_Globally = Annotated[
    bool, Argument("Apply the change to the whole schema registry, not to single subjects.", option="--global")
]


# -- reads -------------------------------------------------------------------------------------------------------------


@read(SUBJECTS, example="\n'orders-*' --deleted", fact=RowsFact("subjects", ListedSubject))
def list_(
    session: Session,
    subjects: _Patterns = (),
    *,
    deleted: Annotated[bool, Argument("Include soft-deleted subjects, and count soft-deleted versions.")] = False,
) -> View:
    """List subjects with their latest version."""
    from logctl.services.registry.admin.reads import subjects_view

    return subjects_view(session, subjects, deleted)


@read(SCHEMAS, example="orders-value")
def versions(session: Session, subject: _Subject) -> View:
    """List the versions of a subject, including soft-deleted versions."""
    from logctl.services.registry.admin.reads import versions_view

    return versions_view(session, subject)


@read(SCHEMAS, example="orders-value > order.avsc\norders-value 2\n--id 17")
def show(
    session: Session,
    subject: Annotated[str | None, Argument("The name of the subject.", "SUBJECT")] = None,
    version: Annotated[
        str | None, Argument("The version of the subject to show. Default: the latest version.", "VERSION")
    ] = None,
    *,
    schema_id: Annotated[
        int | None, Argument("Show the schema with this id, instead of a version of a subject.", "ID", option="--id")
    ] = None,
) -> View:
    """Print a schema. Its version, id and references go to stderr."""
    from logctl.services.registry.admin.reads import schema_view

    return schema_view(session, subject, version, schema_id)


@read(DIFF, example="orders-value\norders-value 1 3\norders-value --file order.avsc --exit-code")
def diff(
    session: Session,
    subject: _Subject,
    old: Annotated[
        str | None,
        Argument(
            "The older schema version to compare. Default: the version before the latest; with --file, the latest "
            "version.",
            "OLD",
        ),
    ] = None,
    new: Annotated[
        str | None, Argument("The newer schema version to compare. Default: the latest version.", "NEW")
    ] = None,
    *,
    file: Annotated[
        str | None, Argument("Compare a version of the subject with this schema file; '-' reads stdin.", "FILE")
    ] = None,
    file_format: _Format = None,
    reference: _References = None,
    exit_code: Annotated[bool, Argument("Exit with code 3 if the schemas differ.")] = False,
) -> View:
    """Show the differences between two versions of a subject, or between a version and a file.

    Layout does not count. Without --reference, the file is read with the references of the version.
    """
    from logctl.services.registry.admin.reads import diff_view, file_diff, versions_diff

    if file is None and (file_format or reference):
        raise UsageError("--format and --reference apply only to a schema file", "add --file FILE")
    if file is None:
        return diff_view(session, versions_diff(session, subject, old, new), exit_code)
    if new is not None:
        raise UsageError(
            "--file can be compared with only one version of the subject, but two versions were named",
            "name one schema version to compare it with --file, or name two versions and omit --file",
        )
    return diff_view(session, file_diff(session, subject, old, file, file_format, reference or {}), exit_code)


@read(CHECKED, example="order.avsc --subject orders-value\nnew.proto --against old.proto --level FULL --strict")
def check(
    session: Session,
    file: _SchemaFile,
    *,
    subject: Annotated[
        str | None, Argument("Check the schema against the registered versions of this subject.", "SUBJECT")
    ] = None,
    against: Annotated[
        tuple[str, ...],
        Argument(
            "Check against this earlier schema file, without a registry; give several files oldest first.", "FILE"
        ),
    ] = (),
    level: Annotated[
        _Level | None,
        Argument(
            "The compatibility level to check. Default: the subject's level, or BACKWARD for a check against files.",
            "COMPATIBILITY",
        ),
    ] = None,
    file_format: _Format = None,
    reference: Annotated[
        Mapping[str, str] | None,
        Argument(
            "A schema that the schema file refers to, as NAME=SUBJECT[:VERSION], or as NAME=FILE when checking against "
            "files (--against). NAME is the Avro type name, Protobuf import or JSON Schema $ref in the schema file.",
            "NAME=SUBJECT[:VERSION]",
        ),
    ] = None,
    strict: _Strict = None,
) -> View:
    """Check that a schema is compatible with earlier versions, and name the fields that break readers.

    Warns of compatible changes that can corrupt values. Exits with code 1 if the schema is incompatible, and with code
    2 if the schema is invalid. Nothing is changed.
    """
    from logctl.services.registry.admin.reads import files_check_view, subject_check_view

    if (subject is None) == (not against):
        raise UsageError(
            "give either --subject or --against to select the earlier schemas for the compatibility check",
            "--against FILE checks against an earlier schema file, without a schema registry",
        )
    if subject is None:
        return files_check_view(session, file, against, level or "BACKWARD", file_format, reference or {}, strict)
    return subject_check_view(session, file, subject, level, file_format, reference or {}, strict)


@read(SETTINGS, example="\norders-value")
def settings(
    session: Session,
    subjects: Annotated[
        tuple[str, ...],
        Argument("Subject names. Default: all subjects with their own compatibility level or mode.", "SUBJECT"),
    ] = (),
) -> View:
    """Show the compatibility level and the mode of the registry and of subjects."""
    from logctl.services.registry.admin.reads import settings_view

    return settings_view(session, subjects)


@read(EXPORTED, example="schemas\nschemas 'orders-*'")
def export(
    session: Session,
    directory: Annotated[
        str,
        Argument(
            "The folder to export the schemas to: new, empty, or with an earlier export, which is replaced.",
            "DIR",
            missing="no folder was named for the schema export",
        ),
    ],
    subjects: _Patterns = (),
) -> View:
    """Write schemas to a folder, with ids, versions, references, soft-deleted versions, levels and modes.

    Referenced subjects are always included. The level and the mode of the whole registry are included unless subjects
    are named. --timeout is the longest time without progress.
    """
    from logctl.services.registry.admin.reads import export_view

    return export_view(session, directory, subjects)


# -- changes -----------------------------------------------------------------------------------------------------------


@change(actions="schema.register", example={"subject": "orders-value", "file": "order.avsc"})
def register(
    subject: _Subject,
    file: _SchemaFile,
    *,
    file_format: _Format = None,
    reference: _References = None,
    normalize: Annotated[bool, Argument("Let the registry normalize the schema before registering it.")] = False,
    strict: _Strict = None,
) -> Unresolved:
    """Register a schema as the next version of a subject, unless the subject has that schema.

    An incompatible schema is refused, with the fields that break readers. --dry-run shows the diff to the latest
    version. An undo soft-deletes the new version.
    """
    from logctl.services.registry.admin.register import RegisterFile
    from logctl.services.registry.admin.schema_files import parse_references

    return RegisterFile(subject, file, file_format, parse_references(reference or {}), normalize, strict)


@change(
    actions="subject.delete",
    risk=Risk.DESTRUCTIVE,
    example={"subjects": ["orders-value"], "version": 1},
    restricted_by=("version",),
)
def delete(
    subjects: _Subjects,
    *,
    version: Annotated[int | None, Argument("Delete only this version of the subject.", "VERSION")] = None,
    permanent: Annotated[bool, Argument("Delete the schemas permanently; this cannot be undone.")] = False,
    if_exists: Annotated[bool, Argument("Do not fail if a subject or version does not exist.")] = False,
) -> Operation:
    """Delete subjects, or one version. A version that another schema refers to is refused.

    A soft deletion keeps the schemas readable by id, and can be undone. After a permanent deletion, records that were
    written with these schemas cannot be decoded, unless another subject has the same schema.
    """
    from logctl.services.registry.admin.delete import DeleteSchemas

    return DeleteSchemas(tuple(dict.fromkeys(subjects)), version, permanent, if_exists)


@change(actions="registry.compatibility", risk=Risk.DISRUPTIVE, example={"level": "FULL", "subjects": ["orders-value"]})
def compatibility(
    level: Annotated[
        Literal[_Level, "default"],
        Argument(
            "The new compatibility level of the subjects, or with --global of the schema registry: BACKWARD, "
            "BACKWARD_TRANSITIVE, FORWARD, FORWARD_TRANSITIVE, FULL, FULL_TRANSITIVE, NONE, or `default` to unset "
            "the level.",
            "COMPATIBILITY",
            missing="no compatibility level was named",
            missing_hint="to see the current compatibility levels, run `logctl schema settings`",
        ),
    ],
    subjects: _Subjects = (),
    *,
    globally: _Globally = False,
) -> Operation:
    """Set the compatibility level of subjects, or of the whole registry. A weaker level must be confirmed."""
    return _setting("compatibility", level, subjects, globally)


@change(actions="registry.mode", risk=Risk.DISRUPTIVE, example={"mode": "READONLY", "globally": True})
def mode(
    mode: Annotated[
        Literal["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT", "default"],
        Argument(
            "The mode to set for the named subjects (with --global: for the whole schema registry): READWRITE, "
            "READONLY, READONLY_OVERRIDE, IMPORT, or `default` to unset the mode.",
            "REGISTRY-MODE",
            missing="no schema registry mode was named",
            missing_hint="to see the schema registry's current modes, run `logctl schema settings`",
        ),
    ],
    subjects: _Subjects = (),
    *,
    globally: _Globally = False,
    force: Annotated[bool, Argument("Switch to IMPORT mode even if the schema registry already has schemas.")] = False,
) -> Operation:
    """Set the mode of subjects, or of the whole registry. Producers can register schemas only in READWRITE."""
    return _setting("mode", mode, subjects, globally, force)


def _setting(name: str, value: str, subjects: tuple[str, ...], globally: bool, force: bool = False) -> Operation:
    from logctl.services.registry.admin.settings import SetRegistrySetting

    if globally == bool(subjects):
        raise UsageError(
            "give either subject names or --global", "--global changes the setting of the whole schema registry"
        )
    return SetRegistrySetting(name, None if value == "default" else value, subjects or None, force)


@change(
    actions="schema-import.run registry.compatibility registry.mode",
    risk=Risk.DISRUPTIVE,
    example={"directory": "schemas"},
)
def import_(
    directory: Annotated[
        str, Argument("A folder that `logctl schema export` wrote.", "DIR", missing="no folder of schemas was named")
    ],
    *,
    keep_global: Annotated[
        bool, Argument("Leave the registry's global compatibility level and mode unchanged.")
    ] = False,
) -> Unresolved:
    """Add the schemas of an export with their ids and versions, and set its levels and modes.

    Repeating the command continues an interrupted import.

    Details:
    Before anything is written, also with --dry-run, all conflicts are named, and so are schemas that logctl cannot
    parse and settings that the export lacks. Each subject is in mode IMPORT only while it is written. --timeout is the
    longest time without progress.
    """
    from logctl.services.registry.admin.import_plan import ImportSchemas

    return ImportSchemas(directory, keep_global)
