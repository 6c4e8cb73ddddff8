from support.fixtures.services import folder, scripted_java

__all__ = ["folder", "scripted_java"]
