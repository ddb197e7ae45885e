-- Each run adds the reports that are new. The key spreads the rows over three tablets.
{{ config(materialized='incremental', incremental_strategy='append', primary_key='report_id', tablets=3) }}

select report_id, ring, site, seen_at
from {{ ref('reports') }}
where seen_at < '{{ var("until", "2100-01-01") }}'
{% if is_incremental() %}
  and report_id not in (select report_id from {{ this }})
{% endif %}
