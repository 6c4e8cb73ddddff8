"""Answering requests: dispatch, replicas, waiting, and one handler file per API.

Objects are the main cost of a request. Handlers therefore append to the broker's lists instead of returning events.
"""
