"""Finding the server. suites/install does that after real installs."""

import sys

import pytest

import skein
from skein import binary


def executable(path):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch(0o755)
    return str(path)


def record(site, script):
    metadata = site / "skein_client-0.7.0.dist-info"
    metadata.mkdir(parents=True)
    (metadata / "RECORD").write_text(f"skein/__init__.py,,\n{script},,\n")
    return metadata


@pytest.fixture
def site(tmp_path, monkeypatch):
    site = tmp_path / "lib" / "site"
    monkeypatch.delenv("SKEIN_BINARY", raising=False)
    monkeypatch.setenv("PATH", str(tmp_path / "path"))
    monkeypatch.setattr(binary, "_SITE", site)
    monkeypatch.setattr(sys, "path", [str(tmp_path / "editable")])
    return site


def test_order(site, tmp_path, monkeypatch):
    on_path = executable(tmp_path / "path" / "skein")
    record(site, "../../bin/skein")
    assert binary.find() == on_path
    own = executable(tmp_path / "bin" / "skein")
    assert binary.find() == own
    in_target = executable(site / "bin" / "skein")
    assert binary.find() == in_target
    chosen = executable(tmp_path / "chosen")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SKEIN_BINARY", "./chosen")
    assert binary.find() == chosen


def test_editable_install(site, tmp_path):
    record(tmp_path / "editable", "../bin/skein")
    own = executable(tmp_path / "bin" / "skein")
    assert binary.find() == own


def test_wrong_variable_has_no_fallback(site, tmp_path, monkeypatch):
    executable(tmp_path / "path" / "skein")
    monkeypatch.setenv("SKEIN_BINARY", str(tmp_path))
    with pytest.raises(skein.OperationalError, match="SKEIN_BINARY is .* not an exec"):
        binary.find()


def test_no_server(site):
    with pytest.raises(skein.OperationalError, match="make wheels") as raised:
        binary.find()
    assert raised.value.sqlstate == "08001"
    notes = record(site, "skein/binary.py") / "extra_metadata"
    notes.mkdir()
    (notes / "no_server.txt").write_text("Go is too old.")
    with pytest.raises(skein.OperationalError, match="without it: Go is too old"):
        binary.find()
