-- Indexes as frameworks and dumps write them. PostgreSQL runs this script too.
CREATE SCHEMA ext;
CREATE EXTENSION IF NOT EXISTS pg_trgm WITH SCHEMA ext;
CREATE EXTENSION btree_gin;
CREATE TYPE stage AS ENUM ('draft', 'live');
CREATE TABLE notes (id bigint PRIMARY KEY, tenant uuid, title varchar(200), body text, labels jsonb, tags text[], created timestamptz,
    price numeric(10,2), stage stage, pinned boolean, due date, alarm time, span interval, digest bytea);
INSERT INTO notes (id, title, labels, tags) VALUES (1, 'First note', '{"a": 1}', '{x}');
CREATE INDEX ON notes USING gin (labels);
CREATE INDEX paths ON ONLY public.notes USING GIN (labels jsonb_path_ops, tags array_ops) WITH (fastupdate = off, gin_pending_list_limit = 128);
CREATE INDEX CONCURRENTLY IF NOT EXISTS titles ON notes USING gin (title ext.gin_trgm_ops);
CREATE INDEX ON notes USING gin (tenant, stage, pinned, lower(body) ext.gin_trgm_ops) WHERE id > 0;
CREATE INDEX twice ON notes USING gin (body, body ext.gin_trgm_ops);
CREATE INDEX signatures ON notes USING gist (body ext.gist_trgm_ops(siglen=32));
CREATE INDEX ON notes USING gin (string_to_array(body, ','::text));
CREATE INDEX ON notes USING gin (to_tsvector('english'::regconfig, body));
CREATE INDEX ON notes USING brin (created, price, due, alarm, span, digest) WITH (pages_per_range = 32, autosummarize = on);
CREATE INDEX ranges ON notes USING brin (id pg_catalog.int8_minmax_multi_ops (values_per_range = 16), tenant uuid_bloom_ops);
COMMENT ON INDEX titles IS 'for the search box';
