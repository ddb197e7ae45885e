ALTER TABLE member ADD COLUMN name text;
UPDATE member SET name = split_part(email, '@', 1);
ALTER TABLE member ALTER COLUMN name SET NOT NULL;
CREATE INDEX by_name ON member (name);
CREATE FUNCTION twice(n numeric) RETURNS numeric LANGUAGE sql IMMUTABLE AS $$ SELECT n * 2; $$;
CREATE MATERIALIZED VIEW audit.loans AS SELECT count(*) AS n FROM audit.loan;
