"""Backups of any cluster in a folder or bucket. These are plain commands, without a process of their own."""
