SELECT avg(UserID), sum(length(Title)), max(EventTime) FROM hits WHERE URL LIKE '%page=1%';
SELECT RegionID, Title, count(*) AS views FROM hits GROUP BY RegionID, Title ORDER BY views LIMIT 7 OFFSET 20;
SELECT CounterID, URL, count(DISTINCT UserID) FROM hits GROUP BY CounterID, URL LIMIT 5;
SELECT URL, extract(hour FROM EventTime) FROM hits WHERE Title <> '' ORDER BY RegionID DESC, EventTime LIMIT 12;
