"""Runs dbt on a project in a folder, without network access."""

import os

import yaml
from dbt.adapters.factory import reset_adapters
from dbt.cli.main import dbtRunner

import skein

os.environ["DO_NOT_TRACK"] = "1"
os.environ["DBT_SEND_ANONYMOUS_USAGE_STATS"] = "false"
os.environ["DBT_VERSION_CHECK"] = "false"


class Project:
    """A project, and the schema that it builds."""

    def __init__(self, folder, address, schema, **target):
        self.folder, self.address, self.schema = folder, address, schema
        target = {"type": "skein", "host": address, "schema": schema, **target}
        profile = {"target": "t", "outputs": {"t": {"threads": 4, **target}}}
        self.write("profiles.yml", {"p": profile})
        self.write("dbt_project.yml", {"name": "p", "profile": "p"})

    def write(self, name, content):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        text = content if isinstance(content, str) else yaml.safe_dump(content)
        path.write_text(text, encoding="utf-8")

    def model(self, name, sql, materialized="table", **config):
        config["materialized"] = materialized
        self.write(f"models/{name}.sql", f"{{{{ config({config!r}) }}}}\n{sql}")

    def arguments(self, *command):
        folder = str(self.folder)
        return [*command, "--project-dir", folder, "--profiles-dir", folder]

    def dbt(self, *command, succeeds=True):
        """Run a command, and return its result."""
        outcome = dbtRunner().invoke(self.arguments(*command))
        reset_adapters()  # The next project may have another server.
        assert outcome.success == succeeds, outcome.exception
        return outcome.result

    def errors(self, *command):
        """Run a command that fails, and return the messages of its nodes."""
        results = self.dbt(*command, succeeds=False)
        return {r.node.name: r.message for r in results if r.status == "error"}

    def rows(self, sql):
        path = {"search_path": self.schema}
        with (
            skein.connect(self.address, autocommit=True, settings=path) as connection,
            connection.execute(sql) as cursor,
        ):
            return cursor.fetchall()

    def relations(self):
        return dict(
            self.rows(
                "SELECT table_name, table_type FROM information_schema.tables "
                "WHERE table_schema = current_schema"
            )
        )
