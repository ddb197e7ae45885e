-- by_number
SELECT count(*), sum(quantity * cents) FROM trades t ASOF JOIN quotes q ON t.symbol_id = q.symbol_id AND t.ts >= q.ts;
-- by_text_left
SELECT count(*), count(cents), sum(quantity * cents) FROM trades t ASOF LEFT JOIN quotes q USING (symbol, ts);
-- unsorted_next
SELECT count(*), sum(quantity * cents) FROM trades t ASOF JOIN quotes q ON t.symbol_id = q.symbol_id AND t.settled < q.ts;
-- no_key
SELECT count(*), sum(quantity * cents) FROM trades t ASOF JOIN quotes q ON t.ts >= q.ts;
-- no_key_unsorted
SELECT count(*), sum(quantity * cents) FROM trades t ASOF LEFT JOIN quotes q ON t.settled >= q.ts;
-- larger_right
SELECT count(*), sum(quantity * cents) FROM quotes q ASOF JOIN trades t ON t.symbol_id = q.symbol_id AND q.ts >= t.ts;
