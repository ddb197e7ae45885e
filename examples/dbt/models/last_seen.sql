{{ config(materialized='incremental', incremental_strategy='merge', unique_key='ring', primary_key='ring') }}

select distinct on (ring) ring, site, seen_at
from {{ ref('sightings') }}
{% if is_incremental() %}
where seen_at >= (select coalesce(max(seen_at), '1900-01-01') from {{ this }})
{% endif %}
order by ring, seen_at desc
