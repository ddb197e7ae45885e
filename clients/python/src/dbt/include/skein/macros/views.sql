{# View definitions. #}

{% macro skein__create_view_as(relation, sql) -%}
  {%- set contract = config.get('contract') -%}
  {%- if contract and contract.enforced %}{% do get_assert_columns_equivalent(sql) %}{% endif -%}
  {{ config.get('sql_header') or '' }}
  create or replace view {{ relation.render() }} as (
    {{ sql }}
  );
{%- endmacro %}

{% macro skein__get_create_materialized_view_as_sql(relation, sql) -%}
  {{ config.get('sql_header') or '' }}
  create materialized view {{ relation.render() }}{{ skein_table_options() }} as (
    {{ sql }}
  );
{%- endmacro %}

{% macro skein__refresh_materialized_view(relation) -%}
  refresh materialized view {{ relation.render() }}
{%- endmacro %}
