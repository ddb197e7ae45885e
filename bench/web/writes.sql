-- insert_select
INSERT INTO copied SELECT * FROM hits;
-- update_tenth
UPDATE copied SET duration_ms = duration_ms + 1, status = 200 WHERE user_id % 10 = 3;
-- delete_third
DELETE FROM copied WHERE session_id % 3 = 1;
