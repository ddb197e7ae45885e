SELECT data #>> '{commit,operation}', count(*), max((data ->> 'time_us')::bigint) FROM bluesky GROUP BY 1;
SELECT data #>> '{commit,record,text}' FROM bluesky WHERE data #>> '{commit,record,text}' LIKE '%é%' ORDER BY (data ->> 'time_us')::bigint DESC LIMIT 4;
