select name, route from {{ ref('journeys') }} where days > 0
