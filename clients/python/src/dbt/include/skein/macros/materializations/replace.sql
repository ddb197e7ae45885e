{# Tables and views are replaced in place. dbt's default renames and drops them, which would drop their views too. #}

{% macro skein_replace(old, relation, definition) %}
  {# The new relation inherits the grants, but the catalog shows them only after the commit. #}
  {% if old %}{% do apply_grants(old, config.get('grants'), should_revoke=true) %}{% endif %}
  {{ return(adapter.replace_relation(old, relation, definition)) }}
{% endmacro %}

{% macro skein_materialize(type, refresh=false) %}
  {% set relation = this.incorporate(type=type) %}

  {{ run_hooks(pre_hooks, inside_transaction=false) }}
  {% if refresh and (config.get('refresh') or config.get('refresh_every') or config.get('freeze_after')) %}
    {# With one snapshot for the node, any refresh since its first hook would be a conflict. #}
    {% call statement('isolation') %}set transaction isolation level read committed{% endcall %}
  {% endif %}
  {{ run_hooks(pre_hooks, inside_transaction=true) }}

  {% set old = load_cached_relation(this) %}
  {% if refresh and old and old.type == type %}
    {% do skein_alter_refresh(old) %}
    {% do apply_grants(old, config.get('grants'), should_revoke=true) %}
    {% call statement('main') %}{{ refresh_materialized_view(relation) }}{% endcall %}
  {% else %}
    {% set definition = get_create_sql(relation, sql) %}
    {% do write(definition) %}
    {% do store_result('main', response=skein_replace(old, relation, definition)) %}
    {% do apply_grants(relation, config.get('grants'), should_revoke=false) %}
  {% endif %}

  {{ run_hooks(post_hooks, inside_transaction=true) }}
  {% if relation.is_table %}{% do create_indexes(relation) %}{% endif %}
  {% do persist_docs(relation, model) %}
  {% do adapter.commit() %}

  {{ run_hooks(post_hooks, inside_transaction=false) }}
  {{ return({'relations': [relation]}) }}
{% endmacro %}

{% materialization table, adapter='skein' %}
  {{ return(skein_materialize('table')) }}
{% endmaterialization %}

{% materialization view, adapter='skein' %}
  {{ return(skein_materialize('view')) }}
{% endmaterialization %}

{% materialization materialized_view, adapter='skein' %}
  {{ return(skein_materialize('materialized_view', refresh=not should_full_refresh())) }}
{% endmaterialization %}
