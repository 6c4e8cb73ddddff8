"""The reads and changes of mirrors: status, verification and failover."""
