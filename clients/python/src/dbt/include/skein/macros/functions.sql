{# The cross-database macros whose defaults are not Skein's SQL. #}

{% macro skein__current_timestamp() -%}
  now()
{%- endmacro %}

{% macro skein__current_timestamp_in_utc_backcompat() -%}
  (now() at time zone 'UTC')
{%- endmacro %}

{% macro skein__snapshot_get_time() -%}
  (now() at time zone 'UTC')
{%- endmacro %}

{% macro skein__snapshot_string_as_time(timestamp) -%}
  cast({{ skein_text(timestamp) }} as timestamp)
{%- endmacro %}

{% macro skein__dateadd(datepart, interval, from_date_or_timestamp) -%}
  ({{ from_date_or_timestamp }} + interval '1 {{ datepart }}' * ({{ interval }}))
{%- endmacro %}

{# dbt counts the boundaries between two times, and its weeks begin on Sunday. #}
{% macro skein__datediff(first_date, second_date, datepart) -%}
  {%- if datepart | lower == 'week' -%}
    (date_diff('day', date_trunc('week', cast({{ first_date }} as date) + 1),
                      date_trunc('week', cast({{ second_date }} as date) + 1)) / 7)
  {%- else -%}
    date_diff({{ skein_text(datepart) }}, {{ first_date }}, {{ second_date }})
  {%- endif -%}
{%- endmacro %}

{% macro skein__listagg(measure, delimiter_text, order_by_clause, limit_num) -%}
  {%- if limit_num -%}
    array_to_string((array_remove(array_agg({{ measure }} {{ order_by_clause or '' }}), null))[1:{{ limit_num }}], {{ delimiter_text }})
  {%- else -%}
    string_agg({{ measure }}, {{ delimiter_text }} {{ order_by_clause or '' }})
  {%- endif -%}
{%- endmacro %}

{% macro skein__get_binding_char() %}
  {{ return('?') }}
{% endmacro %}
