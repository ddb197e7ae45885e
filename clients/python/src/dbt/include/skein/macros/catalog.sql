{# Queries of the catalog. #}

{% macro skein_text(value) -%}
  '{{ value | replace("'", "''") }}'
{%- endmacro %}

{# The condition that two columns name a relation. The server folds unquoted names. #}
{% macro skein_names(relation, schema_column='table_schema', name_column='table_name') -%}
  {{ schema_column }} = {{ skein_text(relation.schema if relation.quote_policy.schema else relation.schema | lower) }}
  {%- if relation.identifier %}
  and {{ name_column }} = {{ skein_text(relation.identifier if relation.quote_policy.identifier else relation.identifier | lower) }}
  {%- endif %}
{%- endmacro %}

{% macro skein_relation_type() -%}
  case table_type when 'VIEW' then 'view' when 'MATERIALIZED VIEW' then 'materialized_view' else 'table' end
{%- endmacro %}

{% macro skein__check_schema_exists(information_schema, schema) %}
  {{ return(run_query('select count(*) from information_schema.schemata where schema_name = ' ~ skein_text(schema))) }}
{% endmacro %}

{% macro skein__list_relations_without_caching(schema_relation) %}
  {% set sql %}
    select table_catalog, table_name, table_schema, {{ skein_relation_type() }}
    from information_schema.tables
    where {{ skein_names(schema_relation.without_identifier()) }}
  {% endset %}
  {{ return(run_query(sql)) }}
{% endmacro %}

{% macro skein__get_columns_in_relation(relation) %}
  {{ return(adapter.get_columns_in_relation(relation)) }}
{% endmacro %}

{# The views that read a relation directly, or one of its columns. #}
{% macro skein_views_on(relation, column) %}
  {% set sql %}
    select table_schema, table_name, {{ skein_relation_type() }}
    from information_schema.tables
    where (table_schema, table_name) in (
      select view_schema, view_name
      from information_schema.view_{{ 'column' if column else 'table' }}_usage
      where {{ skein_names(relation) }}
      {% if column %} and column_name = {{ skein_text(column) }} {% endif %}
    )
  {% endset %}
  {{ return(run_query(sql)) }}
{% endmacro %}

{% macro skein_all_views() %}
  {% set sql %}
    select table_schema, table_name, {{ skein_relation_type() }}
    from information_schema.tables
    where table_type in ('VIEW', 'MATERIALIZED VIEW')
  {% endset %}
  {{ return(run_query(sql)) }}
{% endmacro %}

{% macro skein__get_catalog(information_schema, schemas) %}
  {% set sql %}
    select
      t.table_catalog as table_database,
      t.table_schema,
      t.table_name,
      t.table_type,
      obj_description(r.oid, 'pg_class') as table_comment,
      pg_get_userbyid(r.relowner) as table_owner,
      c.column_name,
      c.ordinal_position as column_index,
      case when c.data_type in ('numeric', 'character varying')
        then format_type(a.atttypid, a.atttypmod) else c.data_type end as column_type,
      col_description(r.oid, a.attnum) as column_comment
    from information_schema.tables t
    join information_schema.columns c on c.table_schema = t.table_schema and c.table_name = t.table_name
    join pg_catalog.pg_namespace n on n.nspname = t.table_schema
    join pg_catalog.pg_class r on r.relnamespace = n.oid and r.relname = t.table_name
    join pg_catalog.pg_attribute a on a.attrelid = r.oid and a.attname = c.column_name
    where lower(t.table_schema) in (
      {%- for schema in schemas %}{{ skein_text(schema | lower) }}{{ ', ' if not loop.last }}{% endfor -%}
    )
    order by t.table_schema, t.table_name, c.ordinal_position
  {% endset %}
  {{ return(run_query(sql)) }}
{% endmacro %}
