{# The grammar allows no database before the name of a schema. #}

{% macro skein__create_schema(relation) %}
  {% do dbt.default__create_schema(relation.include(database=false)) %}
{% endmacro %}

{% macro skein__drop_schema(relation) %}
  {% do dbt.default__drop_schema(relation.include(database=false)) %}
{% endmacro %}
