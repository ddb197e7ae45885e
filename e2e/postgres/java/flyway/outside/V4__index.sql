-- Flyway runs this outside a transaction, and so records its failure.
CREATE INDEX CONCURRENTLY by_fee ON audit.loan (fees);
