"""dbt's tests of seeds."""

from dbt.tests.adapter.simple_seed import test_seed, test_seed_type_override


class TestBasicSeedTests(test_seed.BaseBasicSeedTests):
    pass


class TestSeedWithUniqueDelimiter(test_seed.BaseSeedWithUniqueDelimiter):
    pass


class TestSeedSpecificFormats(test_seed.BaseSeedSpecificFormats):
    pass


class TestEmptySeed(test_seed.BaseTestEmptySeed):
    pass


class TestSimpleSeedColumnOverride(
    test_seed_type_override.BaseSimpleSeedColumnOverride
):
    pass
