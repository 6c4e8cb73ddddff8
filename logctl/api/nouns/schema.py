"""The methods of `Connection.schema`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, File, Files, Names, Settings

if TYPE_CHECKING:
    from logctl.api import rows


class SchemaCommands(Commands):
    """List, check, register, delete and copy the schemas of a schema registry."""

    def list(
        self,
        subjects: Names = OMITTED,
        *,
        deleted: bool = False,
    ) -> Rows[rows.ListedSubject]:
        """List subjects with their latest version.

        Returns the rows of `logctl schema list`.

        Args:
            subjects: Subject names or shell patterns. Default: all subjects.
            deleted: Include soft-deleted subjects, and count soft-deleted versions.
        """
        return self._read("schema list", locals())

    def versions(
        self,
        subject: str,
    ) -> Rows[rows.ListedSchema]:
        """List the versions of a subject, including soft-deleted versions.

        Returns the rows of `logctl schema versions`.

        Args:
            subject: The name of the subject.
        """
        return self._read("schema versions", locals())

    def show(
        self,
        subject: str | None = None,
        version: int | str | None = None,
        *,
        id: int | None = None,
    ) -> Rows[rows.ListedSchema]:
        """Print a schema. Its version, id and references go to stderr.

        Returns the rows of `logctl schema show`.

        Args:
            subject: The name of the subject.
            version: The version of the subject to show. Default: the latest version.
            id: Show the schema with this id, instead of a version of a subject.
        """
        return self._read("schema show", locals())

    def diff(
        self,
        subject: str,
        old: int | str | None = None,
        new: int | str | None = None,
        *,
        file: File | None = None,
        format: Literal["avro", "json", "protobuf"] | None = None,
        reference: Settings = OMITTED,
        exit_code: bool = False,
    ) -> Rows[rows.ListedDiffLine]:
        """Show the differences between two versions of a subject, or between a version and a file.

        Returns the rows of `logctl schema diff`.

        Args:
            subject: The name of the subject.
            old: The older schema version to compare. Default: the version before the latest; with --file, the latest
                version.
            new: The newer schema version to compare. Default: the latest version.
            file: Compare a version of the subject with this schema file; '-' reads stdin.
            format: The schema file's format. Default: from its extension, .avsc, .json or .proto.
            reference: A registered schema that the schema file refers to. NAME is the Avro type name, Protobuf import
                or JSON Schema $ref in the file. Default VERSION: the latest.
            exit_code: Exit with code 3 if the schemas differ.
        """
        return self._read("schema diff", locals())

    def check(
        self,
        file: File,
        *,
        subject: str | None = None,
        against: Files = OMITTED,
        level: Literal["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE",
            "NONE"] | None = None,
        format: Literal["avro", "json", "protobuf"] | None = None,
        reference: Settings = OMITTED,
        strict: bool | None = None,
    ) -> Rows[rows.ListedIncompatibility]:
        """Check that a schema is compatible with earlier versions, and name the fields that break readers.

        Returns the rows of `logctl schema check`.

        Args:
            file: The schema file; '-' reads stdin.
            subject: Check the schema against the registered versions of this subject.
            against: Check against this earlier schema file, without a registry; give several files oldest first.
            level: The compatibility level to check. Default: the subject's level, or BACKWARD for a check against
                files.
            format: The schema file's format. Default: from its extension, .avsc, .json or .proto.
            reference: A schema that the schema file refers to, as NAME=SUBJECT[:VERSION], or as NAME=FILE when checking
                against files (--against). NAME is the Avro type name, Protobuf import or JSON Schema $ref in the schema
                file.
            strict: A compatible change fails if it alters stored values, such as a decimal's scale, a timestamp's unit
                or a reused field number. --strict also fails for a changed default, and --no-strict for neither.
        """
        return self._read("schema check", locals())

    def settings(
        self,
        subjects: Names = OMITTED,
    ) -> Rows[rows.ListedRegistrySettings]:
        """Show the compatibility level and the mode of the registry and of subjects.

        Returns the rows of `logctl schema settings`.

        Args:
            subjects: Subject names. Default: all subjects with their own compatibility level or mode.
        """
        return self._read("schema settings", locals())

    def export(
        self,
        directory: File,
        subjects: Names = OMITTED,
    ) -> Rows[rows.ListedExport]:
        """Write schemas to a folder, with ids, versions, references, soft-deleted versions, levels and modes.

        Returns the rows of `logctl schema export`.

        Args:
            directory: The folder to export the schemas to: new, empty, or with an earlier export, which is replaced.
            subjects: Subject names or shell patterns. Default: all subjects.
        """
        return self._read("schema export", locals())

    def register(
        self,
        subject: str,
        file: File,
        *,
        format: Literal["avro", "json", "protobuf"] | None = None,
        reference: Settings = OMITTED,
        normalize: bool = False,
        strict: bool | None = None,
    ) -> Plan:
        """Register a schema as the next version of a subject, unless the subject has that schema.

        Returns the plan of `logctl schema register`; its `apply()` makes the change.

        Args:
            subject: The name of the subject.
            file: The schema file; '-' reads stdin.
            format: The schema file's format. Default: from its extension, .avsc, .json or .proto.
            reference: A registered schema that the schema file refers to. NAME is the Avro type name, Protobuf import
                or JSON Schema $ref in the file. Default VERSION: the latest.
            normalize: Let the registry normalize the schema before registering it.
            strict: A compatible change fails if it alters stored values, such as a decimal's scale, a timestamp's unit
                or a reused field number. --strict also fails for a changed default, and --no-strict for neither.
        """
        return self._change("schema register", locals())

    def delete(
        self,
        subjects: Names,
        *,
        version: int = OMITTED,
        permanent: bool = False,
        if_exists: bool = False,
    ) -> Plan:
        """Delete subjects, or one version. A version that another schema refers to is refused.

        Returns the plan of `logctl schema delete`; its `apply()` makes the change.

        Args:
            subjects: The names of the subjects.
            version: Delete only this version of the subject.
            permanent: Delete the schemas permanently; this cannot be undone.
            if_exists: Do not fail if a subject or version does not exist.
        """
        return self._change("schema delete", locals())

    def compatibility(
        self,
        level: Literal["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE",
            "NONE", "default"],
        subjects: Names = OMITTED,
        *,
        global_: bool = False,
    ) -> Plan:
        """Set the compatibility level of subjects, or of the whole registry. A weaker level must be confirmed.

        Returns the plan of `logctl schema compatibility`; its `apply()` makes the change.

        Args:
            level: The new compatibility level of the subjects, or with --global of the schema registry: BACKWARD,
                BACKWARD_TRANSITIVE, FORWARD, FORWARD_TRANSITIVE, FULL, FULL_TRANSITIVE, NONE, or `default` to unset the
                level.
            subjects: The names of the subjects.
            global_: Apply the change to the whole schema registry, not to single subjects.
        """
        return self._change("schema compatibility", locals())

    def mode(
        self,
        mode: Literal["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT", "default"],
        subjects: Names = OMITTED,
        *,
        global_: bool = False,
        force: bool = False,
    ) -> Plan:
        """Set the mode of subjects, or of the whole registry. Producers can register schemas only in READWRITE.

        Returns the plan of `logctl schema mode`; its `apply()` makes the change.

        Args:
            mode: The mode to set for the named subjects (with --global: for the whole schema registry): READWRITE,
                READONLY, READONLY_OVERRIDE, IMPORT, or `default` to unset the mode.
            subjects: The names of the subjects.
            global_: Apply the change to the whole schema registry, not to single subjects.
            force: Switch to IMPORT mode even if the schema registry already has schemas.
        """
        return self._change("schema mode", locals())

    def import_(
        self,
        directory: File,
        *,
        keep_global: bool = False,
    ) -> Plan:
        """Add the schemas of an export with their ids and versions, and set its levels and modes.

        Returns the plan of `logctl schema import`; its `apply()` makes the change.

        Args:
            directory: A folder that `logctl schema export` wrote.
            keep_global: Leave the registry's global compatibility level and mode unchanged.
        """
        return self._change("schema import", locals())
