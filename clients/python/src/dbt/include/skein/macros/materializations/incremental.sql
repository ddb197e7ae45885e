{# An incremental model is built like a table, and later updated by dbt's default. #}

{% materialization incremental, adapter='skein' %}
  {% set old = load_cached_relation(this) %}
  {% if old and old.is_table and not should_full_refresh() %}
    {{ return(dbt.materialization_incremental_default()) }}
  {% endif %}
  {# A wrong strategy fails the first run already. #}
  {% do adapter.get_incremental_strategy_macro(context, config.get('incremental_strategy') or 'default') %}
  {{ return(skein_materialize('table')) }}
{% endmaterialization %}

{% macro skein__get_incremental_default_sql(arg_dict) %}
  {{ return(get_incremental_delete_insert_sql(arg_dict)) }}
{% endmacro %}

{# A batch replaces the rows of its period. #}
{% macro skein__get_incremental_microbatch_sql(arg_dict) %}
  {% set event_time = config.require('event_time') %}
  delete from {{ arg_dict['target_relation'] }} as DBT_INTERNAL_DEST
  where {{ event_time }} >= '{{ model.batch.event_time_start }}'
    and {{ event_time }} < '{{ model.batch.event_time_end }}'
    {%- for predicate in arg_dict['incremental_predicates'] or [] %}
    and ({{ predicate }})
    {%- endfor %};
  {{ get_incremental_append_sql(arg_dict) }}
{% endmacro %}
