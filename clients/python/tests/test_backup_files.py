"""The manual's recipe for reading a backup without Skein."""

import re
import subprocess

import servers


def read_as_in_the_manual(place, schema):
    page = (servers.ROOT / "docs/operations/backup.md").read_text()
    (recipe,) = re.findall(r"```python\n(.*?)```", page, re.DOTALL)
    recipe = recipe.replace('"/backups/skein"', repr(str(place)))
    names = {}
    exec(recipe.replace('"public"', repr(schema)), names)  # noqa: S102
    return names["rows"], names["table"]["files"]


def test_the_recipe(address, schema, connection, tmp_path):
    def after(*statements):
        with connection.cursor() as cursor:
            for statement in statements:
                cursor.execute(statement)
        connection.commit()
        subprocess.run(
            [servers.BINARY, "backup", tmp_path, "--addr", address], check=True
        )
        return read_as_in_the_manual(tmp_path, schema)

    rows, _ = after("CREATE TABLE birds (id bigint NOT NULL)")
    assert rows.num_rows == 0
    after("INSERT INTO birds SELECT * FROM range(10000)")
    rows, files = after(
        "ALTER TABLE birds ALTER id DROP NOT NULL",
        "DELETE FROM birds WHERE id = 0",
        "INSERT INTO birds VALUES (NULL)",
    )
    assert ["deleted" in file for file in files] == [True, False]
    assert rows["id"].to_pylist() == [*range(1, 10000), None]
