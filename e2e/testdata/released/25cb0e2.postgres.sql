CREATE TABLE app.items (id serial PRIMARY KEY, name varchar(20) UNIQUE, note varchar, code char(4), amount numeric, price numeric(10, 2), made timestamptz(0));
CREATE INDEX items_price ON app.items (price DESC, code NULLS FIRST) INCLUDE (amount);
INSERT INTO app.items (name, note, code, amount, price, made)
VALUES ('rope', 'long ', 'ab', 0.25, 1.5, '2026-01-01 00:00+00'), ('tent', NULL, 'cd  ', 12345678.000000001, 20, '2026-01-02 00:00+00'), ('lamp', '', 'efgh', 3, NULL, NULL);
CREATE TABLE app.shares AS SELECT id, price / 4 AS quarter, price * 1.5 AS more FROM app.items;
SET TimeZone = 'Asia/Tokyo';
CREATE VIEW app.recent AS SELECT name, code, amount / 2 AS half FROM app.items WHERE made > '2026-01-01 12:00';
CREATE MATERIALIZED VIEW app.sums AS SELECT sum(amount) AS amount, avg(price) AS price FROM app.items;
