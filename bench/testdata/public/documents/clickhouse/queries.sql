SELECT data.commit.operation AS operation, count(), max(data.time_us) FROM bluesky GROUP BY operation;
SELECT data.commit.record.text::String AS text FROM bluesky WHERE text LIKE '%é%' ORDER BY data.time_us DESC LIMIT 4;
