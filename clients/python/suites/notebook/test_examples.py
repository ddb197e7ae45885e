"""The example notebook, and the first Python program of the pages that a new user reads."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

import nbclient
import nbformat
import pytest

ROOT = Path(__file__).parents[4]


def test_notebook_runs_again_after_a_restart(tmp_path, monkeypatch):
    monkeypatch.setenv("IPYTHONDIR", str(tmp_path / "ipython"))
    for _ in range(2):
        notebook = nbformat.read(ROOT / "examples/notebook.ipynb", as_version=4)
        nbformat.validate(notebook)
        nbclient.execute(notebook, cwd=str(tmp_path), timeout=300)
        outputs = {
            cell.id: cell.outputs for cell in notebook.cells if cell.cell_type == "code"
        }
        assert not [
            o.text
            for cell in outputs.values()
            for o in cell
            if o.get("name") == "stderr"
        ]
        shown = {name: cell[-1].data for name, cell in outputs.items() if cell}
        assert {"Station", "Birds Seen", "Falsterbo", "2025-01-01"} <= table_cells(
            shown["file"]
        )
        assert {"Birds Seen", "BIGINT", "3285"} <= table_cells(shown["summary"])
        assert {"Sweden", "Germany", "Norway", "Crane"} <= table_cells(shown["pivot"])
        assert "image/png" in shown["plot"]
        assert shown["column"]["text/plain"] == "True"
        assert "3285" in table_cells(shown["reopen"])
        assert (tmp_path / "monthly.parquet").stat().st_size > 0


def table_cells(output):
    assert "<table" in output["text/html"]
    return set(re.split(r"\s*<[^>]*>\s*", output["text/html"]))


@pytest.mark.parametrize("page", ["README.md", "docs/getting-started.md"])
def test_first_program_prints_what_the_page_shows(page, tmp_path):
    blocks = re.findall(
        r"^```(?:python|text)\n(.*?)^```$",
        (ROOT / page).read_text(),
        re.MULTILINE | re.DOTALL,
    )
    (tmp_path / "examples").mkdir()
    shutil.copy(ROOT / "examples/birds.csv", tmp_path / "examples")
    done = subprocess.run(
        [sys.executable, "-c", blocks[0]],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.returncode, done.stderr, done.stdout) == (0, "", blocks[1])
