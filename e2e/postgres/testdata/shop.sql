-- A database that PostgreSQL and Skein both accept. Its names sort against the order of its dependencies.
CREATE SCHEMA shop;
CREATE TYPE shop.mood AS ENUM ('sad', 'ok', 'it''s great');
CREATE TYPE size AS ENUM ('small', 'large');
CREATE SEQUENCE shop.ticket START 100 INCREMENT 5;
CREATE SEQUENCE unused AS smallint INCREMENT -1 CYCLE;
CREATE FUNCTION twice(n integer) RETURNS integer LANGUAGE sql IMMUTABLE RETURN n * 2;
CREATE FUNCTION plus(a integer, b integer DEFAULT 1) RETURNS integer LANGUAGE sql STABLE STRICT RETURN twice(a) / 2 + b;

CREATE TABLE customers (
    id     serial PRIMARY KEY,
    email  varchar(40) NOT NULL UNIQUE DEFERRABLE,
    mood   shop.mood DEFAULT 'ok',
    sizes  size[] DEFAULT '{small}',
    tags   text[] DEFAULT '{}',
    info   jsonb DEFAULT '{"a": 1}',
    token  uuid,
    photo  bytea DEFAULT '\x00',
    born   date DEFAULT '2001-02-03',
    pause  interval DEFAULT '1 day',
    wakes  time,
    seen   timestamp(3) DEFAULT (timestamptz '2020-01-01 00:00+01' AT TIME ZONE 'UTC'),
    weight float8 DEFAULT -1.5,
    "order" real,
    active boolean DEFAULT true,
    state  varchar(5) DEFAULT 'new' CHECK (state IN ('new', 'old')),
    boss   integer REFERENCES customers DEFERRABLE INITIALLY DEFERRED
);
CREATE TABLE shop."Orders" (
    id       bigint GENERATED ALWAYS AS IDENTITY (START 10),
    customer integer NOT NULL REFERENCES customers ON DELETE CASCADE,
    price    numeric(10,2) CHECK (price >= 0),
    qty      integer DEFAULT 1,
    total    numeric(12,2) GENERATED ALWAYS AS (price * qty) STORED,
    placed   timestamptz NOT NULL DEFAULT now(),
    ticket   bigint DEFAULT nextval('shop.ticket'),
    CONSTRAINT orders_pk PRIMARY KEY (id)
);
CREATE TABLE log (gone integer, line text);
ALTER TABLE log DROP gone;
CREATE INDEX ON shop."Orders" (customer, placed);
CREATE UNIQUE INDEX lower_email ON customers (lower(email)) WHERE active;

-- Its GROUP BY relies on the primary key, which a dump adds after the rows.
CREATE VIEW spending AS
    SELECT c.id, c.email, sum(o.total) AS spent, plus(c.id) AS next
    FROM customers c LEFT JOIN shop."Orders" o ON o.customer = c.id WHERE c.mood <> 'sad' GROUP BY c.id;
CREATE VIEW shop.best (customer, spent) AS SELECT id, spent FROM spending WHERE spent > 1;
CREATE MATERIALIZED VIEW snapshot AS SELECT customer, spent FROM shop.best;
CREATE MATERIALIZED VIEW a_count AS SELECT count(*) AS n FROM snapshot;
CREATE UNIQUE INDEX ON snapshot (customer);
CREATE FUNCTION bought_by(c integer) RETURNS TABLE (id bigint, total numeric) LANGUAGE sql STABLE
    BEGIN ATOMIC SELECT id, total FROM shop."Orders" WHERE customer = c; END;

INSERT INTO customers (email, tags, photo, token, wakes, "order", boss) VALUES
    ('a@x', '{a,"b c",NULL}', '\x00ff', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '06:30:00.25', 'NaN', 2),
    (E'b\t\\N\n''é', NULL, NULL, NULL, NULL, 0.1, NULL);
INSERT INTO shop."Orders" (customer, price, qty, placed) VALUES (1, 2.5, 4, '2024-03-01 10:00:00.123456+02'), (2, 1, 1, '1999-12-31 23:59Z');
INSERT INTO log VALUES ('\.'), (''), (NULL);
ALTER TABLE log ADD CONSTRAINT short CHECK (length(line) < 3) NOT VALID;
REFRESH MATERIALIZED VIEW snapshot;
REFRESH MATERIALIZED VIEW a_count;

COMMENT ON SCHEMA shop IS 'Sales';
COMMENT ON TABLE customers IS 'People';
COMMENT ON COLUMN customers.email IS 'it''s unique';
COMMENT ON FUNCTION plus(integer, integer) IS 'Adds';
COMMENT ON TYPE shop.mood IS 'Today';
COMMENT ON INDEX lower_email IS 'Logins';
COMMENT ON CONSTRAINT orders_pk ON shop."Orders" IS 'Key';
COMMENT ON SEQUENCE shop.ticket IS 'Queue';
COMMENT ON VIEW spending IS 'Totals';

ALTER TABLE customers OWNER TO keeper;
GRANT SELECT, INSERT ON customers TO "the reader" WITH GRANT OPTION;
GRANT ALL ON shop."Orders" TO keeper;
GRANT UPDATE (id), REFERENCES (id) ON customers TO "the reader" WITH GRANT OPTION;
GRANT USAGE ON SCHEMA shop TO "the reader";
GRANT SELECT ON spending TO PUBLIC;
GRANT USAGE ON SEQUENCE shop.ticket TO "the reader";
REVOKE ALL ON FUNCTION plus(integer, integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION plus(integer, integer) TO "the reader";
ALTER DEFAULT PRIVILEGES IN SCHEMA shop GRANT SELECT ON TABLES TO "the reader";
