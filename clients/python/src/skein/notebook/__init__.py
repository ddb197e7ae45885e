"""skein.open() and skein.sql(), which follow DuckDB's Python API.

A Session is the public object. Its Runner sends each Query, replaces the unknown tables
in it with the caller's variables, and returns Rows. A Result is a Query to be run later.
"""
