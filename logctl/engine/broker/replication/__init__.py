"""Replication of partitions, and the in-sync replicas.

- The high watermark stops below `min.insync.replicas`, also for `acks=1`. Eligible leader replicas rely on that.
- A replica in the directory LOST is never elected. Clear that mark only when another replica can be copied.
- Truncating a log also truncates its copy that is moving to another directory.
- A follower reports its log start offset only once that is on disk, because DeleteRecords waits for the report.
- A fetch response can arrive for a replica that was removed in the same tick.
"""
