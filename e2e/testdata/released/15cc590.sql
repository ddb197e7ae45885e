CREATE SCHEMA bank;
CREATE EXTENSION "uuid-ossp";
CREATE DOMAIN bank.amount AS BIGINT CHECK (VALUE > 0);
CREATE TABLE bank.accounts (id INT PRIMARY KEY, cents BIGINT) WITH (tablets = 3);
INSERT INTO bank.accounts SELECT g, 1000 FROM generate_series(0, 9) g;
CREATE TABLE bank.transfers (id SERIAL PRIMARY KEY, account INT, cents bank.amount, tenant TEXT DEFAULT current_setting('app.tenant'))
    WITH (tablets = 1, history_retention = '3650 days');
CREATE MATERIALIZED VIEW bank.turnover WITH (refresh = 'incremental') AS
SELECT account, count(*) AS n, sum(cents) AS cents, avg(cents) AS mean FROM bank.transfers GROUP BY account;
CREATE MATERIALIZED VIEW bank.daily WITH (refresh_every = '1 day') AS SELECT count(*) FROM bank.accounts;
CREATE TABLE bank.ordered AS SELECT 20001 - g AS id FROM generate_series(1, 20000) g;
DELETE FROM bank.ordered WHERE id % 10 = 0;
CREATE TABLE bank.closed WITH (history_retention = '3650 days') AS SELECT 7 AS id;
DROP TABLE bank.closed;
CREATE ROLE teller NOINHERIT VALID UNTIL '2100-01-01';
GRANT USAGE ON SCHEMA bank TO teller;
CREATE ROLE auditor;
GRANT USAGE, CREATE ON SCHEMA bank TO auditor;
GRANT SELECT ON bank.accounts TO auditor;
CREATE FUNCTION bank.total() RETURNS BIGINT SECURITY DEFINER RETURN (SELECT sum(cents) FROM bank.accounts);
ALTER FUNCTION bank.total OWNER TO auditor;
ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC;
ALTER ROLE anonymous SET timezone = 'UTC';
SELECT pg_advisory_lock(1), pg_advisory_unlock(1);
SET skein.integer_division = off;
SET skein.column_names = preserve;
CREATE VIEW bank.halved AS SELECT 1 / 2 AS Half;
