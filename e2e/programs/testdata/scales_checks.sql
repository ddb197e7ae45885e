-- Checks on the last digits of computed numerics. Release 0.5 computes them with fixed scales, and its dumps do not say so.
-- The writes begin with WITH, so that they are not repeated with other digits before the rows are compared.
CREATE TABLE lines (total numeric, qty int, unit numeric, CHECK (unit = total / qty))
CREATE TABLE labels (price numeric(12,2), qty int, label text CHECK (label = (price / qty)::text), log float8 CHECK (log = ln(price)))
CREATE TABLE later (total numeric, third numeric)
CREATE DOMAIN twenty AS numeric CHECK (VALUE / 3 = 6.6666666666666666667)
CREATE TABLE thirds (t twenty)
WITH new AS (SELECT 20::numeric AS total) INSERT INTO lines (total, qty) SELECT total, 3 FROM new
WITH unused AS (SELECT 1) UPDATE lines SET unit = total / qty
WITH new AS (SELECT 7.5::numeric(12,2) AS price) INSERT INTO labels SELECT price, 7, (price / 7)::text, ln(price) FROM new
WITH new AS (SELECT 100::numeric AS total) INSERT INTO later SELECT total, total / 3 FROM new
WITH unused AS (SELECT 1) INSERT INTO thirds VALUES (20)
ALTER TABLE later ADD CHECK (third = total / 3) NOT VALID
-- upgrade
UPDATE lines SET qty = qty
INSERT INTO lines TABLE lines
UPDATE lines SET unit = total / qty
INSERT INTO lines VALUES (20, 3, 6.7)
INSERT INTO labels TABLE labels
UPDATE labels SET label = (price / qty)::text, log = ln(price)
INSERT INTO labels VALUES (7.5, 7, '1.07', 2)
INSERT INTO thirds TABLE thirds
INSERT INTO thirds VALUES (21)
INSERT INTO later VALUES (1, 0.3)
