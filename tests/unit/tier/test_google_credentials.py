"""Google credentials that the store's library cannot read."""

import pytest

from logctl.tier.credentials import StoreCredentials
from logctl.tier.store import StoreFault


def test_federated_credentials_are_refused_by_their_type(tmp_path, monkeypatch):
    (tmp_path / "login.json").write_text('{"type": "external_account"}')
    monkeypatch.setattr("os.environ", {"GOOGLE_APPLICATION_CREDENTIALS": str(tmp_path / "login.json")})
    with pytest.raises(StoreFault, match="of type external_account are not supported"):
        StoreCredentials("gs", {}).for_gcs()
