# The benchmark reads these strings. It does not run the script.
"CREATE TABLE x(id1 INT64, id2 INT, id3 INT, id4 keyENUM, id5 TEXT, id6 TEXT, v1 DOUBLE)"
"CREATE TABLE small(id1 INT64, id4 keyENUM, v2 DOUBLE)"
"CREATE TABLE medium(id1 INT, id2 INT, id4 TEXT, id5 TEXT, v2 DOUBLE)"
"CREATE TABLE big(id1 INT, id2 INT, id3 INT, id4 TEXT, id5 TEXT, id6 TEXT, v2 DOUBLE)"
"CREATE %s TABLE ans AS SELECT id6, big.id5, v1 * small.v2 AS product FROM x JOIN small USING (id4) LEFT JOIN big USING (id6)"
