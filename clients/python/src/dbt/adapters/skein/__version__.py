"""The adapter's version, which dbt reads from this module."""

version = "0.7.0"
