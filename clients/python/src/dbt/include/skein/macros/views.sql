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
  create materialized view {{ relation.render() }}{{ skein_table_options(['refresh', 'refresh_every']) }} as (
    {{ sql }}
  );
{%- endmacro %}

{% macro skein__refresh_materialized_view(relation) -%}
  refresh materialized view {{ relation.render() }}
{%- endmacro %}

{# Gives an existing materialized view the configured refresh options. It keeps its rows and dependents. #}
{% macro skein_alter_refresh(relation) %}
  {% set mode = skein_text((config.get('refresh') or 'full') | lower) %}
  {% set every = config.get('refresh_every') %}
  {% set interval = 'null' if every is none else skein_text(every) %}
  {% set differs %}
    select 1 from skein.materialized_views
    where {{ skein_names(relation) }}
      and (refresh <> {{ mode }} or refresh_every is distinct from {{ interval }}::interval)
  {% endset %}
  {% if adapter.get_columns_in_relation(api.Relation.create(schema='skein', identifier='materialized_views')) %}
    {% set changed = run_query(differs) | length > 0 %}
  {% else %} {# A server before 0.5 has no such options, and refuses them. #}
    {% set changed = mode != "'full'" or every is not none %}
  {% endif %}
  {% if not changed %}{{ return(none) }}{% endif %}

  {% set action = config.get('on_configuration_change') %}
  {% set message = 'The refresh options of ' ~ relation ~ ' differ from its configuration, and on_configuration_change is ' ~ action ~ '.' %}
  {% if action == 'fail' %}
    {% do exceptions.raise_fail_fast_error(message) %}
  {% elif action == 'continue' %}
    {% do exceptions.warn(message) %}
  {% else %}
    {% call statement('alter_refresh') %}
      alter materialized view {{ relation.render() }}
      {% if every is none %}
        set (refresh = {{ mode }}), reset (refresh_every)
      {% else %}
        set (refresh = {{ mode }}, refresh_every = {{ interval }})
      {% endif %}
    {% endcall %}
  {% endif %}
{% endmacro %}
