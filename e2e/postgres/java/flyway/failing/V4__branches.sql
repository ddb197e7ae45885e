CREATE TABLE branch (id int PRIMARY KEY);
DELETE FROM audit.loan;
INSERT INTO branch VALUES (1), (1);
