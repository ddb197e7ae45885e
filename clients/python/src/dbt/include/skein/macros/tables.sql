{# Table definitions, from a model's contract and configuration. #}

{% macro skein_list(value) %}
  {{ return([] if value is none else value if value is sequence and value is not string else [value]) }}
{% endmacro %}

{% macro skein_indexes() %}
  {% set indexes = skein_list(config.get('indexes')) %}
  {% for index in indexes if index is not mapping or not index.get('columns') or index | reject('in', ['columns', 'unique', 'type']) | list %}
    {% do exceptions.raise_compiler_error('An index has "columns", and optionally "unique" and "type". Got: ' ~ index) %}
  {% endfor %}
  {{ return(indexes) }}
{% endmacro %}

{# Unique indexes are constraints, so that a duplicate fails before the old table is replaced. #}
{% macro skein_keys() %}
  {% set keys = [] %}
  {% if config.get('primary_key') %}
    {% do keys.append('primary key (' ~ skein_list(config.get('primary_key')) | join(', ') ~ ')') %}
  {% endif %}
  {% for index in skein_indexes() if index.get('unique') %}
    {% do keys.append('unique (' ~ skein_list(index['columns']) | join(', ') ~ ')') %}
  {% endfor %}
  {{ return(keys) }}
{% endmacro %}

{% macro skein_table_options(more=[]) -%}
  {%- set options = [] -%}
  {%- for name in ['tablets', 'buckets', 'splits', 'replicas', 'partition_kind', 'auto_split', 'sort_key', 'cold_after'] + more if config.get(name) is not none -%}
    {%- set value = config.get(name) -%}
    {%- do options.append(name ~ ' = ' ~ (value if value is number else skein_text(skein_list(value) | join(', ')))) -%}
  {%- endfor -%}
  {%- if options %} with ({{ options | join(', ') }}){% endif -%}
{%- endmacro %}

{% macro skein_define_table(relation, elements) -%}
  create or replace table {{ relation.render() }} (
    {{ (elements + skein_keys()) | join(',\n    ') }}
  )
  {%- if config.get('partition_by') %}
  partition by {{ config.get('partition_method') or 'hash' }} ({{ skein_list(config.get('partition_by')) | join(', ') }})
  {%- endif %}
  {{- skein_table_options() }}
{%- endmacro %}

{# CREATE TABLE AS has no keys, constraints or partitioning. A table with them is defined and then filled. #}
{% macro skein__create_table_as(temporary, relation, sql) -%}
  {%- set contract = config.get('contract') -%}
  {%- set enforced = contract and contract.enforced -%}
  {{ config.get('sql_header') or '' }}
  {% if temporary -%}
    {%- if enforced %}{% do get_assert_columns_equivalent(sql) %}{% endif -%}
    create or replace temporary table {{ relation.include(database=false, schema=false).render() }} as (
      {{ sql }}
    )
  {%- elif not (enforced or skein_keys() or config.get('partition_by')) -%}
    create or replace table {{ relation.render() }}{{ skein_table_options() }} as (
      {{ sql }}
    )
  {%- else -%}
    {%- if enforced %}{% do get_assert_columns_equivalent(sql) %}{% endif -%}
    {#- A query that may read the old table has to run before the definition replaces it. -#}
    {%- set staged = adapter.may_read(sql, relation) -%}
    {%- set stage = make_temp_relation(relation, '__dbt_stage') -%}
    {%- if staged or not enforced -%}
      create or replace temporary table {{ stage }} as (
        {{ sql }}
      ){{ ' with no data' if not staged }};
    {% endif -%}
    {%- set rows = 'select * from ' ~ stage if staged else sql -%}
    {%- if enforced -%}
      {{ skein_define_table(relation, adapter.render_raw_columns_constraints(model['columns'])
                                      + adapter.render_raw_model_constraints(model['constraints'])) }};
      insert into {{ relation.render() }} ({{ adapter.dispatch('get_column_names', 'dbt')() }})
      {{ get_select_subquery(rows) }}
    {%- else -%}
      {{ skein_define_table(relation, ['like ' ~ stage]) }};
      insert into {{ relation.render() }} (
        {{ rows }}
      )
    {%- endif -%}
  {%- endif %};
{%- endmacro %}

{% macro skein__create_indexes(relation) %}
  {% for index in skein_indexes() if not index.get('unique') %}
    {% set sql -%}
      create index on {{ relation.render() }} using {{ index.get('type', 'btree') }} ({{ skein_list(index['columns']) | join(', ') }})
    {%- endset %}
    {% do run_query(sql) %}
  {% endfor %}
{% endmacro %}

{% macro skein__make_temp_relation(base_relation, suffix) %}
  {{ return(base_relation.temporary(suffix)) }}
{% endmacro %}
