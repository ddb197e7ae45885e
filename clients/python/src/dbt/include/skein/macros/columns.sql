{# Column changes for on_schema_change and snapshots. Views that read a changed column are dropped. #}

{% macro skein__alter_column_type(relation, column_name, new_column_type) %}
  {% set column = adapter.quote(column_name) %}
  {% set sql %}
    alter table {{ relation.render() }}
    alter column {{ column }} type {{ new_column_type }} using cast({{ column }} as {{ new_column_type }})
  {% endset %}
  {% do adapter.alter_columns(relation, [column_name], sql) %}
{% endmacro %}

{% macro skein__alter_relation_add_remove_columns(relation, add_columns, remove_columns) %}
  {% set actions = [] %}
  {% for column in add_columns or [] %}
    {% do actions.append('add column ' ~ column.quoted ~ ' ' ~ column.expanded_data_type) %}
  {% endfor %}
  {% for column in remove_columns or [] %}
    {% do actions.append('drop column ' ~ column.quoted) %}
  {% endfor %}
  {% if actions %}
    {% set removed = (remove_columns or []) | map(attribute='name') | list %}
    {% do adapter.alter_columns(relation, removed, 'alter table ' ~ relation.render() ~ ' ' ~ actions | join(', ')) %}
  {% endif %}
{% endmacro %}

{% macro skein__create_columns(relation, columns) %}
  {% do skein__alter_relation_add_remove_columns(relation, columns, []) %}
{% endmacro %}
