-- insert_select
INSERT INTO copied SELECT * FROM hits;
-- update_all
UPDATE copied SET duration_ms = duration_ms + 1;
-- add_column
ALTER TABLE copied ADD COLUMN kib DOUBLE;
-- fill_column
UPDATE copied SET kib = bytes / 1024.0;
-- merge_1
MERGE INTO copied c USING (SELECT hit_id, bytes FROM hits WHERE hit_id % 250 = 7) s ON c.hit_id = s.hit_id
WHEN MATCHED THEN UPDATE SET duration_ms = c.duration_ms + 1, bytes = s.bytes + 1;
-- report_1
SELECT country, device, count(*), sum(duration_ms), sum(bytes), avg(kib) FROM copied GROUP BY country, device;
-- merge_2
MERGE INTO copied c USING (SELECT hit_id, bytes FROM hits WHERE hit_id % 250 = 101) s ON c.hit_id = s.hit_id
WHEN MATCHED THEN UPDATE SET duration_ms = c.duration_ms + 1, bytes = s.bytes + 1;
-- report_2
SELECT country, device, count(*), sum(duration_ms), sum(bytes), avg(kib) FROM copied GROUP BY country, device;
-- merge_3
MERGE INTO copied c USING (SELECT hit_id, bytes FROM hits WHERE hit_id % 250 = 203) s ON c.hit_id = s.hit_id
WHEN MATCHED THEN UPDATE SET duration_ms = c.duration_ms + 1, bytes = s.bytes + 1;
-- report_3
SELECT country, device, count(*), sum(duration_ms), sum(bytes), avg(kib) FROM copied GROUP BY country, device;
-- update_tenth
UPDATE copied SET duration_ms = duration_ms + 1, status = 200 WHERE user_id % 10 = 3;
-- delete_third
DELETE FROM copied WHERE session_id % 3 = 1;
