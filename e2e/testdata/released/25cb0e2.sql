CREATE SCHEMA app;
CREATE TYPE app.plan AS ENUM ('free', 'team', 'max');
CREATE FUNCTION app.folded(s TEXT) RETURNS TEXT IMMUTABLE LANGUAGE sql SET search_path = '' RETURN lower(s);
CREATE SEQUENCE app.tickets START 100 INCREMENT 5;
CREATE TABLE app.accounts (id INT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, tenant INT NOT NULL, login VARCHAR(20), note VARCHAR, code CHAR(4), plan app.plan,
    balance NUMERIC, price NUMERIC(10, 2), ticket BIGINT DEFAULT nextval('app.tickets'), wait INTERVAL, seen TIMESTAMP(3)) WITH (tablets = 3, history_retention = '3650 days');
CREATE UNIQUE INDEX accounts_login ON app.accounts (app.folded(login));
CREATE INDEX accounts_price ON app.accounts (price DESC NULLS LAST) INCLUDE (plan);
INSERT INTO app.accounts (tenant, login, note, code, plan, balance, price, wait, seen)
SELECT g % 3, 'User' || g, 'note ' || g, CASE WHEN g % 2 = 0 THEN 'ab' ELSE 'cd  ' END, (ARRAY['free', 'team', 'max'])[1 + g % 3]::app.plan, g * 0.125, g * 1.5,
    CASE WHEN g = 7 THEN INTERVAL 'infinity' ELSE g * INTERVAL '1 minute' END, TIMESTAMP '2026-01-01 00:00:00.123' FROM generate_series(1, 120) g;
CREATE TABLE app.invoices (id INT PRIMARY KEY, account INT REFERENCES app.accounts ON DELETE CASCADE, at TIMESTAMPTZ) WITH (history_retention = '3650 days');
INSERT INTO app.invoices SELECT g, (SELECT min(id) FROM app.accounts) + g % 10, TIMESTAMPTZ '2026-01-01 00:00+00' + g * INTERVAL '1 hour' FROM generate_series(1, 48) g;
CREATE TABLE app.drafts (id INT PRIMARY KEY, invoice INT REFERENCES app.invoices) WITH (history_retention = '3650 days');
INSERT INTO app.drafts VALUES (1, 1), (2, 2);
DROP TABLE app.drafts;
CREATE TABLE app.thinned AS SELECT g AS id FROM generate_series(1, 20000) g;
DELETE FROM app.thinned WHERE id % 10 <> 0;
SET TimeZone = 'America/New_York';
CREATE VIEW app.late AS SELECT count(*) AS n FROM app.invoices WHERE at >= TIMESTAMPTZ '2026-01-02 00:00';
CREATE VIEW app.halves AS SELECT 7 // 2 AS whole, 7.0::double // 2 AS fraction, date_part('year', DATE '2026-01-01') // 10 AS decade;
CREATE ROLE clerk; GRANT USAGE ON SCHEMA app TO clerk; GRANT SELECT (id, tenant, login), UPDATE (login) ON app.accounts TO clerk;
ALTER TABLE app.accounts ENABLE ROW LEVEL SECURITY;
CREATE POLICY by_tenant ON app.accounts TO clerk USING (tenant = current_setting('app.tenant')::int);
CREATE VIEW app.logins WITH (security_invoker, security_barrier) AS SELECT login FROM app.accounts;
GRANT SELECT ON app.logins TO clerk; ALTER ROLE clerk SET default_transaction_read_only = on;
