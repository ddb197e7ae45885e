"""dlt's three write dispositions. suites/dlt has the longer tests."""

import dlt


def test_append_replace_and_merge(address, tmp_path, monkeypatch):
    monkeypatch.setenv("DLT_DATA_DIR", str(tmp_path))
    destination = dlt.destinations.sqlalchemy(f"skein://{address}")
    pipeline = dlt.pipeline("quick", destination=destination, dataset_name="dlt_quick")
    assert not pipeline.run_context.runtime_config.dlthub_telemetry
    expected = {
        "append": [(1, "old"), (2, "new"), (2, "old"), (3, "new")],
        "replace": [(2, "new"), (3, "new")],
        "merge": [(1, "old"), (2, "new"), (3, "new")],
    }
    for keys, v in ([1, 2], "old"), ([2, 3], "new"):
        rows = [{"id": key, "v": v} for key in keys]
        pipeline.run(
            [
                dlt.resource(rows, name=how, write_disposition=how, primary_key="id")
                for how in expected
            ]
        )
    dataset = pipeline.dataset()
    assert {
        how: sorted(dataset[how].select("id", "v").fetchall()) for how in expected
    } == expected
