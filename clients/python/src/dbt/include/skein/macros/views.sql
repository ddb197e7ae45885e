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
  create materialized view {{ relation.render() }}{{ skein_table_options(['refresh', 'refresh_every', 'freeze_after', 'freeze_column']) }} as (
    {{ sql }}
  );
{%- endmacro %}

{% macro skein__refresh_materialized_view(relation) -%}
  refresh materialized view {{ relation.render() }}
{%- endmacro %}

{# Gives an existing materialized view the configured refresh options. It keeps its rows and dependents, and never resets freeze_after. #}
{% macro skein_alter_refresh(relation) %}
  {% set mode = skein_text((config.get('refresh') or 'full') | lower) %}
  {% set every = config.get('refresh_every') %}
  {% set interval = 'null' if every is none else skein_text(every) %}
  {% set age = config.get('freeze_after') %}
  {% set differs %}
    select 1 from skein.materialized_views
    where {{ skein_names(relation) }}
      and (refresh <> {{ mode }} or refresh_every is distinct from {{ interval }}::interval
        {%- if age %} or freeze_after is distinct from {{ skein_fixed_length(age) }}{% endif %})
  {% endset %}
  {% if adapter.get_columns_in_relation(api.Relation.create(schema='skein', identifier='materialized_views')) %}
    {% set changed = run_query(differs) | length > 0 %}
  {% else %} {# A server before 0.5 has no such options, and refuses them. #}
    {% set changed = mode != "'full'" or every is not none or age %}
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
      {% for name in ['freeze_after', 'freeze_column'] if config.get(name) %}
        set ({{ name }} = {{ skein_text(config.get(name)) }}),
      {% endfor %}
      {% if every is none %}
        set (refresh = {{ mode }}), reset (refresh_every)
      {% else %}
        set (refresh = {{ mode }}, refresh_every = {{ interval }})
      {% endif %}
    {% endcall %}
  {% endif %}
{% endmacro %}

{# An option counts a year as 365 days, and a comparison of intervals as 360. #}
{% macro skein_fixed_length(text) -%}
  ({{ skein_text(text) }}::interval + extract(year from {{ skein_text(text) }}::interval)::int * interval '5 days')
{%- endmacro %}

{# Fails for a materialized view with frozen periods, which dbt could not build again. #}
{% macro skein_spare_rollup(relation) %}
  {% set known = adapter.get_columns_in_relation(api.Relation.create(schema='skein', identifier='materialized_views')) %}
  {% set frozen %}
    select 1 from skein.materialized_views where {{ skein_names(relation) }} and frozen_before is not null
  {% endset %}
  {% if 'frozen_before' in known | map(attribute='name') and run_query(frozen) | length > 0 %}
    {% do exceptions.raise_compiler_error(
      relation ~ ' has frozen periods, which a rebuild would lose. Give the model full_refresh=false, or drop the view yourself.') %}
  {% endif %}
{% endmacro %}
