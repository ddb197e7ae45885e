# The benchmark reads these strings. It does not run the script.
"CREATE TABLE x(id1 firstENUM, id2 TEXT, id3 TEXT, id4 INT, id5 INT, id6 INT, v1 INT, v2 INT, v3 FLOAT)"
"CREATE %s TABLE ans AS SELECT id1, id6, min(id3) AS least, sum(v2) AS total, avg(v3) AS mean FROM x GROUP BY id1, id6"
