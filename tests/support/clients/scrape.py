"""Reading a metrics endpoint, with the parser of Prometheus's own client library."""

import urllib.error
import urllib.request

from prometheus_client.parser import text_string_to_metric_families

_DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def get(address, path="/metrics", headers=()):
    """The status and the text at a path. `address` is HOST:PORT or a URL, whose own `/metrics` is ignored."""
    url = "http://" + address.removeprefix("http://").removesuffix("/metrics") + path
    try:
        with _DIRECT.open(urllib.request.Request(url, headers=dict(headers)), timeout=60) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read().decode()


def scrape(address):
    """The parsed `/metrics` of HOST:PORT or a URL."""
    status, text = get(address)
    assert status == 200, text
    return Scrape(text)


class Scrape:
    """One scrape. `kinds` has the kind of each family by its name; `samples` have `name`, `labels` and `value`."""

    def __init__(self, text):
        self.text = text
        self.kinds = dict(line.split()[2:4] for line in text.split("\n") if line.startswith("# TYPE "))
        self.samples = [sample for family in text_string_to_metric_families(text) for sample in family.samples]
        series = {(sample.name, *sorted(sample.labels.items())) for sample in self.samples}
        assert len(series) == len(self.samples), "a series occurs twice"

    def select(self, name, /, **labels):
        """The samples of that name that have these labels, among others."""
        wanted = {label: str(value) for label, value in labels.items()}.items()
        return [sample for sample in self.samples if sample.name == name and wanted <= sample.labels.items()]

    def value(self, name, /, **labels):
        """The value of the only such sample, or None when there is none."""
        found = self.select(name, **labels)
        assert len(found) <= 1, found
        return found[0].value if found else None

    def total(self, name, /, **labels):
        """The sum of all such samples."""
        return sum(sample.value for sample in self.select(name, **labels))
