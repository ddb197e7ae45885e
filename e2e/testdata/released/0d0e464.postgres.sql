CREATE TABLE web.prices (amount numeric PRIMARY KEY, third numeric GENERATED ALWAYS AS (amount / 3) STORED) WITH (tablets = 1);
INSERT INTO web.prices VALUES (1.50), (1e-30), (1e40), ('NaN');
CREATE VIEW web.shares AS SELECT amount / 7 AS seventh FROM web.prices WHERE amount = 1.5;
