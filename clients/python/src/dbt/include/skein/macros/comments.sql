{# Comments for persist_docs. #}

{% macro skein__alter_relation_comment(relation, relation_comment) -%}
  comment on {{ relation.type | replace('_', ' ') }} {{ relation.render() }} is {{ skein_text(relation_comment) }}
{%- endmacro %}

{% macro skein__alter_column_comment(relation, column_dict) -%}
  {%- set existing = adapter.get_columns_in_relation(relation) | map(attribute='name') | list -%}
  {%- for name, column in column_dict.items() -%}
    {#- An unquoted name also documents a column that differs only in case. -#}
    {%- for found in existing if found == name or (name not in existing and not column.get('quote') and found | lower == name | lower) %}
      comment on column {{ relation.render() }}.{{ adapter.quote(found) }} is {{ skein_text(column['description']) }};
    {%- endfor -%}
  {%- endfor -%}
{%- endmacro %}
