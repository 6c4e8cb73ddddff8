"""logctl accepts the variables, settings and commands of the image, its examples and docs/guides/containers.md."""

from __future__ import annotations

import re
import shlex
from importlib import import_module
from pathlib import Path

import pytest
import yaml
from support.command_parser import parse

from logctl.cli.apache import options
from logctl.cli.apache.start import SCRIPTS, script_named
from logctl.engine.config.config_file import read_config
from logctl.engine.config.settings import Settings
from logctl.engine.network.limits import ConnectionQuotas, limits_of
from logctl.local.container.settings import ROOT_VARIABLE, container_settings

ROOT = Path(__file__).parents[2]
PACKAGING = ROOT / "packaging"
SERVICES = {
    f"{path.stem}/{name}": service
    for path in sorted(PACKAGING.glob("examples/compose-*.yaml"))
    for name, service in yaml.safe_load(path.read_text())["services"].items()
    if service["image"] == "logctl"
}
NODES = [name for name in SERVICES if "command" not in SERVICES[name]]


def accepted_settings(variables: dict[str, object], root: Path) -> Settings:
    """Return the node's settings, and assert that each variable has an effect."""
    container = container_settings({ROOT_VARIABLE: str(root)} | {name: str(text) for name, text in variables.items()})
    settings = Settings.of(container.entries)
    assert [*container.remarks, *unexpected_remarks(settings)] == []
    return settings


def unexpected_remarks(settings: Settings) -> list[str]:
    """The examples have no logins, and the node says so."""
    return [remark for remark in settings.remarks if "open to other machines" not in remark]


def parse_line(line: str) -> None:
    program, *words = shlex.split(re.sub(r" \d?>.*", "", line))
    if program == "logctl":
        parse(words)
    else:
        script = import_module(f"logctl.cli.apache.{SCRIPTS[script_named(program)]}")
        options.parse(options.table_of(script.OPTIONS), words, None)


@pytest.mark.parametrize("name", NODES)
def test_a_compose_node_has_valid_settings_and_advertises_its_published_port(name: str, tmp_path: Path) -> None:
    service = SERVICES[name]
    settings = accepted_settings(service["environment"], tmp_path)
    _, published, inner = service["ports"][0].split(":")
    assert settings.listeners[0].port == int(inner)
    assert settings.items("advertised.listeners")[0].endswith(f"//localhost:{published}")
    assert list(settings.log_dirs) == [service["volumes"][0].partition(":")[2]]
    parse_line(service["healthcheck"]["test"])


@pytest.mark.parametrize("name", sorted(SERVICES.keys() - NODES))
def test_the_command_of_a_compose_service_is_valid(name: str) -> None:
    parse_line(SERVICES[name]["command"])


@pytest.mark.parametrize("index", range(3))
def test_a_pod_has_valid_settings_and_serves_its_probes(index: int, tmp_path: Path) -> None:
    *_, stateful_set = yaml.safe_load_all((PACKAGING / "examples/statefulset.yaml").read_text())
    (container,) = stateful_set["spec"]["template"]["spec"]["containers"]
    variables: dict[str, object] = {"POD": f"kafka-{index}", "NAMESPACE": "default", "KAFKA_NODE_ID": index}
    for item in container["env"]:
        if "value" in item:
            variables[item["name"]] = re.sub(r"\$\((\w+)\)", lambda match: str(variables[match[1]]), item["value"])
    settings = accepted_settings(variables, tmp_path)
    ports = {port["name"]: port["containerPort"] for port in container["ports"]}
    for probe in ("livenessProbe", "readinessProbe"):
        assert settings.text("metrics.listener") == f"0.0.0.0:{ports[container[probe]['httpGet']['port']]}"


def test_the_commands_of_the_image_and_the_guide_are_valid() -> None:
    (entry_point,) = re.findall(r"(?m)^exec (logctl .*)", (PACKAGING / "image/run").read_text())
    guide = (ROOT / "docs/guides/containers.md").read_text()
    for line in (entry_point, *re.findall(r"(?m)^docker exec kafka (.*)", guide)):
        parse_line(line)
    copied = re.findall(r"packaging/[\w./-]*\w", guide + (PACKAGING / "Dockerfile").read_text())
    assert [path for path in copied if not (ROOT / path).exists()] == []


def test_one_address_may_use_all_connections_of_a_container(tmp_path: Path) -> None:
    from_file = Settings.of(read_config(str(PACKAGING / "image/server.properties")))
    assert unexpected_remarks(from_file) == []
    for settings in (accepted_settings({}, tmp_path), from_file):
        quotas = ConnectionQuotas(limits_of(settings))
        refusals = [quotas.admit("192.0.2.1", 0) for _ in range(settings.integer("max.connections") + 1)]
        assert not any(refusals[:-1])
        assert "(max.connections)" in refusals[-1]
        assert quotas.pause_ms("PLAINTEXT", 0) == 0


def test_a_variable_sets_a_limit_for_each_address(tmp_path: Path) -> None:
    quotas = ConnectionQuotas(limits_of(accepted_settings({"KAFKA_MAX_CONNECTIONS_PER_IP": 1}, tmp_path)))
    assert [quotas.admit("192.0.2.1", 0) is None for _ in range(2)] == [True, False]
