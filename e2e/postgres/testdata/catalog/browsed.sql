-- What the database browsers see in addition to schema.sql.
CREATE DOMAIN shop.stock AS integer DEFAULT 0 NOT NULL CONSTRAINT counted CHECK (VALUE >= 0);
CREATE TABLE shop.shelves (
    id integer PRIMARY KEY,
    above integer REFERENCES shop.shelves DEFERRABLE INITIALLY DEFERRED,
    items shop.stock
);
INSERT INTO shop.shelves VALUES (1, NULL, 5);
ALTER TABLE shop.shelves ENABLE ROW LEVEL SECURITY;
CREATE POLICY low ON shop.shelves FOR SELECT TO reader USING (id < 3);
