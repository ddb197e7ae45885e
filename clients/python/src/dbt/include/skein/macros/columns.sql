{# Column changes for on_schema_change. Views that read a changed column are dropped. #}

{% macro skein__alter_column_type(relation, column_name, new_column_type) %}
  {% set column = adapter.quote(column_name) %}
  {% do adapter.drop_views_on_column(relation, column_name) %}
  {% call statement('alter_column_type', auto_begin=false) %}
    alter table {{ relation.render() }}
    alter column {{ column }} type {{ new_column_type }} using cast({{ column }} as {{ new_column_type }})
  {% endcall %}
{% endmacro %}

{% macro skein__alter_relation_add_remove_columns(relation, add_columns, remove_columns) %}
  {% for column in remove_columns or [] %}
    {% do adapter.drop_views_on_column(relation, column.name) %}
  {% endfor %}
  {% do dbt.default__alter_relation_add_remove_columns(relation, add_columns, remove_columns) %}
{% endmacro %}
