INSERT INTO member (email) VALUES ('ada@example.org'), ('bo@example.org');
COPY audit.loan (member, fee) FROM stdin;
1	2.50
1	1.00
2	\N
\.
