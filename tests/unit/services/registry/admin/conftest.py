from support.fixtures.subjects import registry

__all__ = ["registry"]
