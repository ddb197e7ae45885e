# Zensical's configuration. `make docs` runs build.py, which applies it to a copy of docs/.
site_name: Skein
site_description: The manual of Skein, a distributed SQL store that speaks Arrow Flight SQL

theme:
  custom_dir: theme
  font: false # The system's fonts
  logo: assets/logo.svg
  favicon: assets/logo.svg
  features: [navigation.tabs, navigation.indexes, navigation.footer, content.code.copy, search.highlight]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}

extra_css: [assets/skein.css]

plugins: [search, offline]

extra:
  generator: false
  # The plugin "offline" adds a script of another host, unless one here has "iframe-worker" in its name.
  polyfills: [assets/no-iframe-worker.js]

markdown_extensions:
  - gfm
  - toc: {permalink: true, toc_depth: 3}

nav:
  - Home: README.md
  - Guides:
      - getting-started.md
      - guides/design-a-table.md
      - guides/speed-up-a-query.md
      - guides/move-from-postgresql.md
      - guides/live-dashboard.md
      - guides/kafka-dashboard.md
      - guides/share-a-cluster.md
      - guides/size-a-cluster.md
      - Clients:
          - clients/README.md
          - clients/embedded.md
          - clients/shell.md
          - clients/postgresql.md
          - clients/loading.md
          - clients/formats.md
          - clients/mirror.md
          - clients/consume.md
          - clients/consume-formats.md
          - clients/python.md
          - clients/notebooks.md
          - clients/sqlalchemy.md
          - clients/dbt.md
          - clients/go.md
          - clients/java.md
          - clients/tools.md
          - clients/flight.md
      - Operations:
          - operations/README.md
          - operations/install.md
          - operations/cluster.md
          - operations/kubernetes.md
          - operations/security.md
          - operations/sso.md
          - operations/sso-providers.md
          - operations/proxy.md
          - operations/files.md
          - operations/monitoring.md
          - operations/console.md
          - operations/statements.md
          - operations/view-schedule.md
          - operations/memory.md
          - operations/query-cache.md
          - operations/disk.md
          - operations/cold-rows.md
          - operations/tablets.md
          - operations/backup.md
          - operations/point-in-time.md
          - operations/backup-encryption.md
          - operations/volumes.md
          - operations/failures.md
          - operations/clocks.md
          - operations/consistency.md
          - operations/bucket-sweep.md
          - operations/damage.md
          - operations/recovery.md
          - operations/upgrade.md
          - operations/old-releases.md
  - Reference:
      - sql/README.md
      - Types:
          - sql/types.md
          - sql/numbers.md
          - sql/character.md
          - sql/text.md
          - sql/datetime.md
          - sql/profiles.md
          - sql/arrays.md
          - sql/json.md
          - sql/nested.md
          - sql/network.md
          - sql/urls.md
          - sql/enums.md
          - sql/domains.md
          - sql/extensions.md
      - Queries:
          - sql/queries.md
          - sql/row-order.md
          - sql/aggregates.md
          - sql/duckdb.md
          - sql/duckdb-statements.md
          - sql/parameters.md
          - sql/explain.md
      - Changing data:
          - sql/dml.md
          - sql/transactions.md
          - sql/locks.md
          - sql/advisory-locks.md
          - sql/undo.md
          - sql/changes.md
      - Definitions:
          - sql/tables.md
          - sql/columns.md
          - sql/alter.md
          - sql/indexes.md
          - sql/foreign-keys.md
          - sql/deferred-constraints.md
          - sql/sort-keys.md
          - sql/expiry.md
          - sql/mirrored-tables.md
          - sql/views.md
          - sql/materialized-views.md
          - sql/rollups.md
          - sql/create-function.md
          - sql/plpgsql.md
      - Files:
          - sql/files.md
          - files.md
          - workbooks.md
          - sql/lake.md
          - sql/lake-history.md
          - sql/iceberg-catalogs.md
          - sql/iceberg-write.md
      - Administration:
          - sql/sessions.md
          - sql/users.md
          - sql/privileges.md
          - sql/row-security.md
          - sql/catalog.md
          - sql/maintenance.md
          - sql/ignored.md
      - functions.md
      - sql/errors.md
      - sql/differences.md
      - Configuration: operations/configuration.md
      - limits.md
      - performance.md
      - changelog.md
  - Internals:
      - internals/README.md
      - architecture.md
      - glossary.md
      - Planning:
          - internals/planner.md
          - internals/distributed-plans.md
          - internals/rules.md
      - Execution:
          - internals/queries.md
          - internals/routing.md
          - internals/operators.md
          - internals/skipping.md
          - internals/tablet-bounds.md
          - internals/cold-rows.md
          - internals/json-paths.md
          - internals/exchanges.md
          - internals/files.md
          - internals/system-tables.md
          - internals/query-cache.md
          - internals/spilling.md
          - internals/numeric.md
          - internals/scheduling.md
          - internals/sessions.md
          - internals/routines.md
          - internals/embedded.md
          - internals/mirror.md
          - internals/consume.md
      - Writes and storage:
          - internals/transactions.md
          - internals/advisory-locks.md
          - internals/keys.md
          - internals/indexes.md
          - internals/forgetting.md
          - internals/time.md
          - internals/storage.md
          - internals/segments.md
          - internals/encodings.md
          - internals/json.md
          - internals/sorting.md
          - internals/row-ids.md
          - internals/durability.md
          - internals/consistency.md
          - internals/sweep.md
          - internals/history.md
          - internals/incremental-views.md
          - internals/view-refresh.md
          - internals/backups.md
          - internals/archive.md
          - internals/catalog-log.md
      - Cluster:
          - internals/raft.md
          - internals/metadata.md
          - internals/tablets.md
          - internals/security.md
      - internals/extending.md
      - testing.md
      - dependencies.md
      - benchmarks.md
      - contributing.md
