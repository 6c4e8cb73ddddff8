"""The generated methods of the Python API are those of the catalogue."""

from tools.api_methods import PACKAGE, modules


def test_the_generated_modules_are_current() -> None:
    paths = [*PACKAGE.glob("nouns/*.py"), PACKAGE / "rows.py"]
    assert {path: path.read_text(encoding="utf-8") for path in paths} == modules(), "generate them again: .ci/generate"
