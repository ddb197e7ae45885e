select counted, seen
from (select sum(sightings) as counted from {{ ref('monthly_counts') }}),
     (select count(*) as seen from {{ ref('sightings') }})
where counted <> seen
