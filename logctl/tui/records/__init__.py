"""The record browser."""
