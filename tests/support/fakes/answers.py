"""Fixed answers for the reads of an admin module, for cluster states that one node cannot reach quickly."""

from logctl.client.admin.configs import Config, Layer


def answer(monkeypatch, module, **answers):
    """Make each named function of the module return its answer."""
    for name, value in answers.items():
        monkeypatch.setattr(module, name, lambda *_, _value=value, **__: _value)


def setting(name, own=None, default=None):
    """Return a setting as a broker describes it."""
    layers = (*([Layer(name, own, "topic")] if own else []), Layer(name, default, "default"))
    return Config(name, own or default, layers[0].source, bool(own), False, False, "unknown", None, layers)
