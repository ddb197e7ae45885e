"""dbt's tests of grants, persist_docs, hooks and contracts."""

from pathlib import Path

import pytest
from dbt.tests.adapter.constraints import test_constraints
from dbt.tests.adapter.grants import (
    test_incremental_grants,
    test_invalid_grants,
    test_model_grants,
    test_seed_grants,
    test_snapshot_grants,
)
from dbt.tests.adapter.hooks import test_model_hooks
from dbt.tests.adapter.persist_docs import test_persist_docs


class TestIncrementalGrants(test_incremental_grants.BaseIncrementalGrants):
    pass


class TestInvalidGrants(test_invalid_grants.BaseInvalidGrants):
    pass


class TestModelGrants(test_model_grants.BaseModelGrants):
    pass


class TestSeedGrants(test_seed_grants.BaseSeedGrants):
    pass


class TestSnapshotGrants(test_snapshot_grants.BaseSnapshotGrants):
    pass


class TestPersistDocs(test_persist_docs.BasePersistDocs):
    pass


class TestPersistDocsColumnMissing(test_persist_docs.BasePersistDocsColumnMissing):
    pass


class TestPersistDocsCommentOnQuotedColumn(
    test_persist_docs.BasePersistDocsCommentOnQuotedColumn
):
    pass


class TestPrePostModelHooks(test_model_hooks.BasePrePostModelHooks):
    @pytest.fixture(scope="class")
    def test_data_dir(self):
        return Path(test_model_hooks.__file__).parent / "data"

    def check_hooks(self, state, project, host, count=1):
        """dbt's own check expects the profile of a PostgreSQL server."""
        for context in self.get_ctx_vars(state, count=count, project=project):
            assert context["target_type"] == context["target_dbname"] == "skein"
            assert context["target_schema"] == project.test_schema
            assert context["invocation_id"]


class TestPrePostModelHooksOnSeeds(test_model_hooks.BasePrePostModelHooksOnSeeds):
    pass


class TestPrePostModelHooksOnSnapshots(
    test_model_hooks.BasePrePostModelHooksOnSnapshots
):
    pass


class TypeNames:
    """The types as a contract's error names them."""

    @pytest.fixture
    def string_type(self):
        return "text"

    @pytest.fixture
    def int_type(self):
        return "integer"

    @pytest.fixture
    def data_types(self):
        return [
            ["1", "integer", "integer"],
            ["'1'", "text", "text"],
            ["now()", "timestamptz", "timestamp with time zone"],
            ["array[1, 2]", "int[]", "integer[]"],
            ["1.5", "numeric(9,2)", "numeric"],
            ["'{}'::jsonb", "jsonb", "jsonb"],
        ]


class TestTableConstraintsColumnsEqual(
    TypeNames, test_constraints.BaseTableConstraintsColumnsEqual
):
    pass


class TestViewConstraintsColumnsEqual(
    TypeNames, test_constraints.BaseViewConstraintsColumnsEqual
):
    pass


class TestConstraintsRollback(test_constraints.BaseConstraintsRollback):
    pass


class TestIncrementalConstraintsRollback(
    test_constraints.BaseIncrementalConstraintsRollback
):
    pass


class TestTableContractSqlHeader(test_constraints.BaseTableContractSqlHeader):
    pass
