-- Each run counts the latest month again. The table has a tablet for each half of 2024.
{{ config(
    materialized='incremental', incremental_strategy='delete+insert', unique_key=['month', 'site'],
    partition_by='month', partition_method='range', splits=['2024-07-01'],
) }}

select cast(date_trunc('month', seen_at) as date) as month, site, count(*) as sightings
from {{ ref('sightings') }}
{% if is_incremental() %}
where seen_at >= (select coalesce(max(month), '1900-01-01') from {{ this }})
{% endif %}
group by 1, 2
