{# A seed's table is defined or emptied, and filled by a bulk ingest, in one transaction. #}

{% macro skein__create_csv_table(model, agate_table) %}
  {% set columns = [] %}
  {% for name in agate_table.column_names %}
    {% set type = model['config'].get('column_types', {}).get(name) or adapter.convert_type(agate_table, loop.index0) %}
    {% do columns.append(adapter.quote_seed_column(name, model['config'].get('quote_columns')) ~ ' ' ~ type) %}
  {% endfor %}
  {% set relation = this.incorporate(type='table') %}
  {% set definition = skein_define_table(relation, columns) %}
  {% do adapter.replace_relation(load_cached_relation(this), relation, definition) %}
  {{ return(definition) }}
{% endmacro %}

{% macro skein__reset_csv_table(model, full_refresh, old_relation, agate_table) %}
  {% if full_refresh %}
    {{ return(create_csv_table(model, agate_table)) }}
  {% endif %}
  {{ return(dbt.default__reset_csv_table(model, full_refresh, old_relation, agate_table)) }}
{% endmacro %}

{% macro skein__load_csv_rows(model, agate_table) %}
  {% set names = agate_table.column_names %}
  {% if model['config'].get('quote_columns') is false %}
    {% set names = names | map('trim') | map('lower') %}
  {% endif %}
  {% set count = adapter.ingest_seed(this, agate_table, names | list) %}
  {{ return('-- A bulk ingest loads ' ~ count ~ ' rows.') }}
{% endmacro %}
