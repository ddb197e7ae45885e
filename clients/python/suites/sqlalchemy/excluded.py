"""The tests of the suite that do not pass on Skein, by reason.

A name is a class, a test, or a test with the beginning of its parameters, in which *
matches any text. Each test is
expected to fail or to skip itself. The run fails if one passes, or if any other is skipped.
"""

EXCLUDED = {
    # Features that Skein lacks.
    "All text sorts in byte order, so a column does not store its collation.": [
        "ComponentReflectionTest.test_column_collation_reflection",
    ],
    "Skein has no indexes with INCLUDE.": [
        "ComponentReflectionTestExtra.test_reflect_covering_index",
    ],
    "A table needs at least one column.": ["TableNoColumnsTest"],
    "A foreign key cannot name a column twice.": ["RepeatedColumnForeignKeyTest"],
    # Behaviour that Skein's manual states.
    "A constant default is stored as its value, so 3 + 5 is reflected as 8.": [
        "ComponentReflectionTestExtra.test_server_defaults[Integer-default3",
        "ComponentReflectionTestExtra.test_server_defaults[Integer-default4",
        "ComponentReflectionTestExtra.test_server_defaults[Integer-default6",
    ],
    "CHAR(n) is another name of VARCHAR(n), and is reflected as that.": [
        "ComponentReflectionTestExtra.test_string_length_reflection[CHAR-",
    ],
    # Tests that do not apply to PostgreSQL either.
    "PostgreSQL's grammar has no FETCH FIRST n PERCENT.": [
        "FetchLimitOffsetTest.test_fetch_offset_percent",
        "FetchLimitOffsetTest.test_fetch_offset_percent_ties",
        "FetchLimitOffsetTest.test_simple_fetch_percent",
        "FetchLimitOffsetTest.test_simple_fetch_percent_ties",
    ],
    "The cursor has no lastrowid. Generated keys come from RETURNING.": [
        "LastrowidTest.test_native_lastrowid_autoinc",
    ],
    "The test is for databases that fold names to upper case. It is not collected.": [
        "NormalizedNameTest",
    ],
    "The test skips these cases on every database.": [
        "JSONTest.test_index_distinct_per_statement[*-where-*-json-",
    ],
}
