{{ config(materialized='table') }}

select
    ring,
    name,
    {{ dbt.listagg('country', "' > '", 'order by seen_at') }} as route,
    {{ dbt.datediff('min(seen_at)', 'max(seen_at)', 'day') }} as days
from {{ ref('sightings') }}
join {{ ref('birds') }} using (ring)
join {{ ref('sites') }} using (site)
group by ring, name
