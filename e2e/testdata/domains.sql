-- Domains and extensions with each kind of dependency, for the tests of backups and dumps.
CREATE SCHEMA ext; CREATE EXTENSION "uuid-ossp"; CREATE EXTENSION pgcrypto SCHEMA ext; COMMENT ON EXTENSION pgcrypto IS 'keys';
CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE DOMAIN fine AS mood DEFAULT 'ok' CHECK (VALUE <> 'sad');
CREATE FUNCTION even(n int) RETURNS boolean IMMUTABLE RETURN n % 2 = 0;
CREATE DOMAIN twos AS int CHECK (even(VALUE)); CREATE DOMAIN ext."Small" AS twos NOT NULL DEFAULT 2 CHECK (VALUE < 10);
CREATE DOMAIN ident AS uuid DEFAULT uuid_generate_v4(); CREATE DOMAIN code AS varchar(3) DEFAULT 'a' CHECK (VALUE IN ('a', 'b'));
COMMENT ON DOMAIN code IS 'short'; COMMENT ON CONSTRAINT code_check ON DOMAIN code IS 'known';
CREATE TABLE t (id ident PRIMARY KEY, m fine, n ext."Small", c code, blank code DEFAULT NULL, at time(3), other uuid DEFAULT uuid_generate_v1());
INSERT INTO t (n, at) VALUES (4, '01:02:03.4567');
CREATE FUNCTION twice(n twos) RETURNS ext."Small" RETURN n * 2; CREATE VIEW v AS SELECT m, twice(n) + 0 AS n, c, at, 2::twos AS two FROM t;
ALTER DOMAIN twos ADD CONSTRAINT late CHECK (VALUE <> 6) NOT VALID;
