"""Support for Apache Superset, which finds the engine spec by its entry point."""
