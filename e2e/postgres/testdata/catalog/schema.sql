-- One object of each kind. PostgreSQL 15 runs this file too.
CREATE ROLE reader;
CREATE ROLE "Odd-Name";
GRANT reader TO "Odd-Name";
CREATE SCHEMA shop;
COMMENT ON SCHEMA shop IS 'Sales';
CREATE TYPE mood AS ENUM ('sad', 'fine', 'glad');
CREATE TABLE customers (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    email varchar(80) NOT NULL UNIQUE,
    name text DEFAULT 'nobody',
    feeling mood,
    tags text[],
    joined timestamptz NOT NULL DEFAULT now(),
    CONSTRAINT has_at CHECK (length(email) > 2)
);
COMMENT ON TABLE customers IS 'Who buys';
COMMENT ON COLUMN customers.email IS 'Verified';
CREATE TABLE shop."Orders" (
    region smallint,
    number serial,
    customer bigint NOT NULL REFERENCES customers ON DELETE CASCADE,
    price numeric(10,2) CHECK (price > 0),
    amount integer DEFAULT 1,
    doubled integer GENERATED ALWAYS AS (amount * 2) STORED,
    PRIMARY KEY (number, region)
);
CREATE INDEX by_customer ON shop."Orders" (customer, price);
CREATE UNIQUE INDEX by_name ON customers (lower(name)) WHERE id > 10;
CREATE TABLE kinds (
    a boolean, b smallint, c integer, d bigint, e real, f double precision, g numeric, h text, i varchar(5), j bytea,
    k date, l time, m timestamp, n timestamp(3), o timestamptz, p interval, q uuid, r json, s jsonb, t integer[], u mood[]
);
CREATE SEQUENCE tickets AS integer START 5 INCREMENT 2;
CREATE VIEW names AS SELECT id, name FROM customers;
CREATE MATERIALIZED VIEW totals AS SELECT count(*) AS n FROM customers;
CREATE FUNCTION plus(a integer, b integer DEFAULT 1) RETURNS integer LANGUAGE sql IMMUTABLE AS 'SELECT a + b';
CREATE FUNCTION named(wanted text) RETURNS TABLE (id bigint, email text) LANGUAGE sql STABLE
    AS 'SELECT id, email::text FROM customers WHERE name = wanted';
GRANT SELECT, INSERT ON customers TO reader;
GRANT SELECT ON customers TO "Odd-Name" WITH GRANT OPTION;
GRANT USAGE ON SCHEMA shop TO reader;
ALTER DEFAULT PRIVILEGES IN SCHEMA shop GRANT SELECT ON TABLES TO reader;
