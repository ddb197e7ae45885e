{# The grants of a relation. A replaced relation keeps them, so dbt compares them with the configuration. #}

{% macro skein__get_show_grant_sql(relation) -%}
  select grantee, privilege as privilege_type
  from skein.grants
  where {{ skein_names(relation, 'object_schema', 'object_name') }}
    and object_type in ('table', 'view', 'materialized view')
    and privilege <> 'OWNER'
{%- endmacro %}

{# PUBLIC is a keyword, which dbt would quote. #}
{% macro skein__get_revoke_sql(relation, privilege, grantees) -%}
  revoke {{ privilege }} on {{ relation.render() }} from
  {%- for grantee in grantees %} {{ 'public' if grantee == 'PUBLIC' else adapter.quote(grantee) }}{{ ',' if not loop.last }}{% endfor %}
{%- endmacro %}
