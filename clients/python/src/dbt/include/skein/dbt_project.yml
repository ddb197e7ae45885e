name: dbt_skein
config-version: 2
macro-paths: [macros]
