"""The frames and files that the snippets read."""

import json

import pandas as pd


def orders():
    ids = range(1, 25)
    return pd.DataFrame(
        {
            "id": ids,
            "customer": [n * n % 5 + 1 for n in ids],
            "product": ["tea", "coffee", "milk"] * 8,
            "qty": [n * 3 % 5 + 1 for n in ids],
            "price": [None if n % 10 == 0 else n * 7 % 13 / 2 for n in ids],
            "placed": pd.date_range("2024-01-03 09:30", periods=24, freq="101h"),
        }
    )


def customers():
    return pd.DataFrame(
        {
            "id": [1, 2, 3],
            "name": ["Ada", "Björn", "Chen"],
            "email": ["ada@example.org", "b@example.com", None],
        }
    )


def write_files(folder):
    orders().to_csv(folder / "orders.csv", index=False)
    orders().to_parquet(folder / "orders.parquet")
    (folder / "Staff.csv").write_text(
        "StaffId,Full Name,Team,Hired,Annual Pay\n"
        '1,"Lee, Ann",Sales,2019-04-01,51000.5\n'
        "2,Bo Kim,Sales,2021-11-15,\n"
        "3,Cy Roy,Support,2023-02-28,43000.25\n"
    )
    events = [
        {"kind": "click", "device": {"os": "linux"}, "tags": ["new", "ad"]},
        {"kind": "view", "device": {"os": "ios"}, "tags": []},
    ]
    (folder / "events.json").write_text(json.dumps(events))
