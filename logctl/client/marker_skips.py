"""The words for a fault of librdkafka that every topic with transaction markers can meet."""

from typing import Final

SKIP_AT_CLOSE: Final = (
    "a consumer built on librdkafka, such as Python's confluent-kafka, can commit past unread records when it closes"
)
SKIP_REMEDY: Final = (
    "in such consumers, set enable.auto.offset.store=false and store each record's offset after processing, or set "
    "enable.auto.commit=false and commit each processed record"
)
