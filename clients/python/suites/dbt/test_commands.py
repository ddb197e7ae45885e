"""dbt's tests of further commands and flags."""

from dbt.tests.adapter.catalog import relation_types
from dbt.tests.adapter.concurrency import test_concurrency
from dbt.tests.adapter.dbt_clone import test_dbt_clone
from dbt.tests.adapter.dbt_show import test_dbt_show
from dbt.tests.adapter.empty import test_empty
from dbt.tests.adapter.relations import test_changing_relation_type
from dbt.tests.adapter.store_test_failures_tests import basic, test_store_test_failures
from dbt.tests.adapter.unit_testing import test_case_insensitivity, test_types


class TestCatalogRelationTypes(relation_types.CatalogRelationTypes):
    pass


class TestConcurrency(test_concurrency.BaseConcurrency):
    pass


class TestCloneNotPossible(test_dbt_clone.BaseCloneNotPossible):
    pass


class TestShowLimit(test_dbt_show.BaseShowLimit):
    pass


class TestShowSqlHeader(test_dbt_show.BaseShowSqlHeader):
    pass


class TestEmpty(test_empty.BaseTestEmpty):
    pass


class TestEmptyInlineSourceRef(test_empty.BaseTestEmptyInlineSourceRef):
    pass


class TestChangeRelationTypeValidator(
    test_changing_relation_type.BaseChangeRelationTypeValidator
):
    pass


class TestStoreTestFailures(test_store_test_failures.BaseStoreTestFailures):
    pass


class TestStoreTestFailuresAsGeneric(basic.StoreTestFailuresAsGeneric):
    pass


class TestUnitTestingTypes(test_types.BaseUnitTestingTypes):
    pass


class TestUnitTestCaseInsensivity(test_case_insensitivity.BaseUnitTestCaseInsensivity):
    pass
