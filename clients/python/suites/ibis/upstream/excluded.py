"""The tests of Ibis that do not pass on Skein, by reason."""

# Files and directories that are not collected.
IGNORED = {
    "tpc": "Ibis's package lacks the data.",
    "test_examples.py": "It downloads data.",
    "test_io.py": "Its server has no access to the files of the tests.",
    "test_map.py": "Skein has no map type.",
    "test_network.py": "Skein has no types for network addresses.",
    "test_udf.py": "Skein runs no Python.",
    "sql": "It compares SQL with snapshots of Ibis's own backends.",
    "test_sql.py": "It compares SQL with snapshots of Ibis's own backends.",
}

# A name is a test, or a test with its parameters, in which * matches any text. Each test
# is expected to fail, and the run fails if one passes.
EXCLUDED = {
    # Features that Skein or the backend lacks.
    "Skein runs no Python.": [
        "*[*udf*]",
        "test_aggregate_list_like",
        "test_aggregate_mixed_udf",
    ],
    "Skein has no map type.": ["test_json_map", "test_scalar_param_map"],
    "Skein has no such function.": [
        "test_reduction_ops[*kurtosis*]",
        "test_zip*",
        "test_parse_url",
        "test_rowid",
        "test_timestamp_truncate[*-ns-ns]",
        "test_integer_to_timestamp[*-ns]",
    ],
    "Skein has no positional join.": ["test_positional_join"],
    "A decimal is finite, and has at most 38 digits.": [
        "test_to_pyarrow_decimal[*decimal256]",
        "test_decimal_literal",
    ],
    "Ibis's default methods do not do this.": [
        "test_create_table_in_memory[*pyarrow_rbr]",
        "test_roundtrip_partitioned_parquet",
        "test_to_json",
    ],
    # Behaviour that Skein's manual states.
    "Division by zero is an error.": ["test_divide_by_zero"],
    "The precision of a timestamp is rounded up to 0, 3, 6 or 9.": [
        "test_create_table_timestamp"
    ],
    # Tests that do not apply.
    "The test is for other backends' formats and casts.": [
        "test_string_as_*[*pyspark_format]",
        "test_try_cast_null[*2023*]",
        "test_try_cast_func[*datetime-to-float]",
    ],
    "Ibis expects the test to fail on PostgreSQL and DuckDB too.": [
        "test_column_fill_null[*nan_col]",
        "*[*find_in_set_w_comma]",
    ],
    "The test expects values of the data that Ibis's package lacks.": [
        "test_order_by_no_projection"
    ],
    "The test looks its result up in a table of Ibis's own backends.": [
        "test_list_catalogs",
        "test_list_database_contents",
        "test_null_literal_typed_typeof",
    ],
}

# These tests check a value, and then look the name of its type up in such a table.
# They are expected to fail only there.
LITERALS = [
    f"test_{kind}_literal"
    for kind in (
        "binary",
        "boolean",
        "date",
        "interval",
        "null",
        "numeric",
        "string",
        "time",
        "timestamp",
        "uuid",
    )
]
