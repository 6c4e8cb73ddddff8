"""The files that a Protobuf schema may import without a reference, as in Confluent's registry."""

from __future__ import annotations

from importlib import import_module

from google.protobuf.descriptor_pb2 import FileDescriptorProto

from logctl.schemas.schema import require_library

OPTIONS_FILE = "google/protobuf/descriptor.proto"
"""It must be the version of the Protobuf library, so a reference does not replace it."""

_PROTOBUF = "any api descriptor duration empty field_mask source_context struct timestamp type wrappers"
_TYPES = (
    "calendar_period color date datetime dayofweek decimal expr fraction interval latlng localized_text money month "
    "phone_number postal_address quaternion timeofday"
)
_IN_PROTOBUF = {f"google/protobuf/{name}.proto" for name in _PROTOBUF.split()}
_IN_GOOGLE_TYPE = {f"google/type/{name}.proto" for name in _TYPES.split()}

# Names and numbers are those of the descriptors that the confluent-kafka client ships.
CONFLUENT_SOURCES = {
    "confluent/meta.proto": """
        syntax = "proto3";
        package confluent;
        import "google/protobuf/descriptor.proto";
        message Meta {
          string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4;
        }
        message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }
        extend google.protobuf.FileOptions { Meta file_meta = 1088; }
        extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
        extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
        extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
        extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }
    """,
    "confluent/type/decimal.proto": """
        syntax = "proto3";
        package confluent.type;
        message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }
    """,
    "confluent/type/variant.proto": """
        syntax = "proto3";
        package confluent.type;
        message Variant { bytes metadata = 1; bytes value = 2; }
    """,
    "confluent/types/decimal.proto": 'syntax = "proto3"; import public "confluent/type/decimal.proto";',
}

BUILT_IN_FILES = frozenset({*_IN_PROTOBUF, *_IN_GOOGLE_TYPE, *CONFLUENT_SOURCES})


def google_file(name: str) -> FileDescriptorProto:
    """Returns the descriptor of a built-in file that is not among CONFLUENT_SOURCES."""
    if name in _IN_GOOGLE_TYPE:
        require_library("google.type", "googleapis-common-protos")
    module = import_module(name.removesuffix(".proto").replace("/", ".") + "_pb2")
    return FileDescriptorProto.FromString(module.DESCRIPTOR.serialized_pb)
