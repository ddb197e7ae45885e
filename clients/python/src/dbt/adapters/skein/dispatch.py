"""Makes dbt look for skein__, postgres__ and default__ macros, in this order."""

from dbt.adapters.factory import FACTORY


def dispatch_to_postgres() -> None:
    """Add the prefix of PostgreSQL to those of Skein.

    dbt offers only a dependency on dbt-postgres for this. That would also load its macros,
    which would replace dbt's defaults with SQL for PostgreSQL's catalog.
    """
    inherited = FACTORY.get_adapter_type_names

    def type_names(name: str | None) -> list[str]:
        names = inherited(name)
        return [*names, "postgres"] if name == "skein" else names

    FACTORY.get_adapter_type_names = type_names  # type: ignore[method-assign]
