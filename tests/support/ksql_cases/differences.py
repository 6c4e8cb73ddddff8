"""Why the cases at even positions that have another result in logctl have it."""

_NULL_FIELD = "the case expects a null field under a name that the query does not select"
_FIRST_WINDOW = "ksqlDB loses the first window with EMIT FINAL"

REASONS = {
    "elements#92": "an optional field of a given JSON schema that no column fills is left out, not written as null",
    "encode#0": _NULL_FIELD,
    "encode#2": _NULL_FIELD,
    "joins#48": "ksqlDB's outer join depends on the order of fetching",
    "joins#124": "the case sets the server's default key format",
    "min-group-by#4": "a date lies outside the years 1 to 9999",
    "protobuf#36": "unset Protobuf bytes are empty, not null",
    "protobuf#38": "the result is written in its subject's schema, whose field names are in lower case",
    "reduce-map#2": "the result depends on the order of a Java hash map",
    **{f"suppress#{number}": _FIRST_WINDOW for number in (4, 6, 8, 12, 14)},
}

BY_TIME = "the case interleaves its topics otherwise than their timestamps, by which ksqlDB too reads a backlog"
_BY_COLUMN = (
    "the case interleaves its topics otherwise than their TIMESTAMP columns, by which ksqlDB too reads a backlog"
)
_SAME_TIME = (
    "both partners have the same time: ksqlDB writes a row with nulls for either side, and logctl only the pair"
)
BACKLOG_REASONS = {
    "join-with-custom-timestamp#0": _BY_COLUMN,
    "join-with-custom-timestamp#4": _BY_COLUMN,
    "joins#138": _SAME_TIME,
    "joins#148": _SAME_TIME,
}
