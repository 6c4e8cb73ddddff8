"""Subjects and schemas of any registry with Confluent's REST API."""
