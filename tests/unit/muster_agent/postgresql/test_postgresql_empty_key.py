"""Anybody could derive the authority of an empty key, and log in as a superuser."""

from types import SimpleNamespace

import pytest

from muster_agent.postgresql.settings import authority, configuration


@pytest.mark.parametrize(("key", "is_kept"), [("", True), ("\n", True), ("new", False)])
def test_authority_does_not_follow_an_empty_key(tmp_path, monkeypatch, key, is_kept):
    server = SimpleNamespace(run=tmp_path, resource="db", reload=lambda: None, is_ready=False)
    monkeypatch.setattr(authority, "log", print)
    monkeypatch.setattr(configuration, "AUTHKEY", tmp_path / "authkey")
    monkeypatch.setattr(
        configuration, "write_file", lambda _, name, text: (tmp_path / name).write_text(text)
    )
    configuration.AUTHKEY.write_text("old")
    configuration.write_certificates(server)
    trusted = (tmp_path / "ca.crt").read_text()
    configuration.AUTHKEY.write_text(key)
    authority.run(server)
    assert ((tmp_path / "ca.crt").read_text() == trusted) == is_kept
