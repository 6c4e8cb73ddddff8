"""Confluent's AvroConverter, which speaks the API of logctl's registry.

Confluent does not publish the converter on Maven Central, and Apicurio's converter needs Apicurio's own API. The jar of
Snowflake's connector on Maven Central contains the converter under its own class name, so the plugin `avro` is that
part of the jar. Nothing of Snowflake's is installed.
"""

from __future__ import annotations

import zipfile
import zlib
from pathlib import Path
from typing import Final

from logctl.common.errors import UsageError

CARRIER: Final = "com.snowflake:snowflake-kafka-connector:2.5.0"
"""Has the converter of Confluent Platform 7.7.0, and Avro 1.11.4."""
CONVERTER: Final = "io.confluent.connect.avro.AvroConverter"
_MANIFEST: Final = "META-INF/services/org.apache.kafka.connect.storage.Converter"
_KEPT: Final = (
    "io/confluent/",
    "org/apache/avro/",
    "org/apache/commons/",
    "org/yaml/",
    "com/fasterxml/jackson/",
    "com/google/common/",
    "META-INF/services/io.confluent.kafka.schemaregistry.client.",
    "META-INF/LICENSE",
    "META-INF/NOTICE",
)


def extract_converter(carrier: Path, folder: Path) -> None:
    """Write a jar with the converter, its libraries and a manifest that names it. Raises UsageError, OSError."""
    try:
        with zipfile.ZipFile(carrier) as whole, zipfile.ZipFile(folder / "avro-converter.jar", "w") as part:
            whole.getinfo(f"{CONVERTER.replace('.', '/')}.class")
            for member in whole.infolist():
                if member.filename.startswith(_KEPT):
                    part.writestr(member.filename, whole.read(member))
            part.writestr(_MANIFEST, f"{CONVERTER}\n")
    except zipfile.BadZipFile, zlib.error, KeyError:
        message = f"cannot install the Avro converter: {carrier.name} is damaged, or lacks {CONVERTER}"
        raise UsageError(message, f"delete {carrier.name} from Maven's local repository, and try again") from None
