"""The dbt adapter for Skein. dbt imports this package for a profile of `type: skein`."""

from dbt.adapters.base.plugin import AdapterPlugin

from dbt.include.skein import PACKAGE_PATH

from .adapter import SkeinAdapter
from .credentials import SkeinCredentials
from .dispatch import dispatch_to_postgres

dispatch_to_postgres()

Plugin = AdapterPlugin(
    adapter=SkeinAdapter,  # type: ignore[arg-type]
    credentials=SkeinCredentials,
    include_path=PACKAGE_PATH,
)
