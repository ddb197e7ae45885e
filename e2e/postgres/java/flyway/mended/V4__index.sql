CREATE INDEX CONCURRENTLY by_fee ON audit.loan (fee);
