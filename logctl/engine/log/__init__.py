"""One partition's history on disk, in Apache Kafka's own formats.

- The flushed end is not the log end. Retention, checkpoints and readers must each use the right offset.
- Staged batches lie in the receive buffer, so they must be written before the tick ends.
- A fetch response refers to a range of a file. A removed segment stays open until its last range is sent.
"""
