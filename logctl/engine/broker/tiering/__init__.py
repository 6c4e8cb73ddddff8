"""Tiered storage (KIP-405) in a broker: uploads, remote reads, retention, and the metadata of remote segments.

- A tiered log starts below its first local segment. Clients see `start_offset`, while `local_start_offset` and
  `size_bytes` describe the disk.
- The catalogue of remote segments can be ahead of the image, or not loaded. A topic that the image lacks may be new,
  and a partition that is not loaded is not empty.
- An elected leader does not serve at once: `is_leader` is false until its log was compared with the remote segments.
"""
