-- between_inner
SELECT count(*), sum(amount), max(batch_id) FROM ledger JOIN batches ON entry_id BETWEEN low AND high WHERE entry_id % 8 = 0;
-- between_outer
SELECT count(*), count(batch_id) FROM ledger LEFT JOIN batches ON entry_id BETWEEN low AND high WHERE entry_id % 8 = 0;
-- overlap
SELECT count(*) FROM batches a JOIN batches b ON a.low <= b.high + 200 AND b.low <= a.high;
-- null_safe
SELECT count(*) FROM ledger l JOIN batches b ON l.counterparty = b.batch_id OR (l.counterparty IS NULL AND b.batch_id IS NULL) WHERE entry_id % 800 = 0;
-- either_key
SELECT count(*) FROM ledger l JOIN batches b ON l.account = b.batch_id OR l.counterparty = b.batch_id WHERE entry_id % 800 = 0;
-- above_all
SELECT count(*) FROM ledger WHERE entry_id >= ALL (SELECT low FROM batches);
-- none_later
SELECT count(*) FROM ledger l WHERE entry_id % 8 = 0 AND NOT EXISTS (SELECT 1 FROM batches b WHERE b.low > l.entry_id);
-- unnest_last
WITH p AS MATERIALIZED (SELECT topics FROM posts WHERE post_id % 1000 = 0)
SELECT area, count(*) FROM p, topics t, unnest(p.topics) AS u(id) WHERE t.topic_id = u.id GROUP BY area;
