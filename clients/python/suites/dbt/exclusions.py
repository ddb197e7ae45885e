"""The tests of dbt-tests-adapter that do not run, each with its reason.

The basic suite has no exclusions. The other suites are run in part: the test files name
the classes, and the others are left out for the time that they take. Three suites do
not apply:

- python_model: Skein runs no Python.
- functions: The adapter does not build functions.
- catalog_integrations: Skein has no external catalogs.
"""

EXCLUDED = {
    "TestBasicSeedTests::test_simple_seed_full_refresh_flag": (
        "It expects a full refresh of a seed to drop the views on it. Skein keeps them."
    ),
}
