package mirror

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of TestRandomMigrations")
	seeds     = flag.Uint64("seeds", 1, "the number of its seeds")
	steps     = flag.Int("steps", 40, "migrations for each seed")
)

// No migration touches ledger, which gets a row with each write. The columns c* take any small number.
const randomSchema = `CREATE TYPE mood AS ENUM ('ok', 'sad'); CREATE TYPE pair AS (m mood); CREATE TABLE ledger (n int); ALTER TABLE ledger REPLICA IDENTITY FULL;
	CREATE VIEW subjects AS SELECT oid, relname, relkind FROM pg_class
		WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'p') AND NOT relispartition AND relname <> 'ledger';
	CREATE VIEW fields AS SELECT relname, attname, atttypid, atttypmod FROM subjects JOIN pg_attribute ON attrelid = oid WHERE attnum > 0 AND attname ~ '^[cg]';
	CREATE PROCEDURE write(seed int) LANGUAGE plpgsql AS $$
	DECLARE
		t text := (SELECT relname FROM subjects ORDER BY md5(relname || seed) LIMIT 1);
		c text := (SELECT attname FROM fields WHERE relname = t AND attname ~ '^c' ORDER BY md5(attname || seed) LIMIT 1);
		m text := (SELECT enumlabel FROM pg_enum ORDER BY md5(enumlabel || seed) LIMIT 1);
	BEGIN
		EXECUTE format((ARRAY[
			'INSERT INTO %1$s (id, m) VALUES (%3$s, %5$L) ON CONFLICT DO NOTHING',
			'INSERT INTO %1$s (id, doc) VALUES (%3$s, %6$L) ON CONFLICT DO NOTHING',
			'UPDATE %1$s SET %2$s = %4$L WHERE id = %3$s', 'UPDATE %1$s SET %2$s = %4$L WHERE id / 4 = %3$s / 4',
			'UPDATE %1$s SET m = %5$L WHERE id = %3$s', 'UPDATE %1$s SET id = %4$s WHERE id = %3$s', 'DELETE FROM %1$s WHERE id = %3$s'
		])[seed % 7 + 1], t, coalesce(c, 'doc'), seed / 7 % 200, seed % 97, m, ` + large + `);
		INSERT INTO ledger VALUES (seed % 10);
	END $$`

// A migration applies to one row of a query. $1 and $2 are the words of that row, and # is the number of the step.
type migration struct{ candidates, text string }

const (
	randomColumns = " (id int NOT NULL, m mood, doc text, ca int DEFAULT 1, cb varchar(5) DEFAULT 'b', cc numeric(5,1) DEFAULT 2)"
	randomRows    = "; INSERT INTO t# (id, m) SELECT generate_series(0, 99), enum_first(NULL::mood)"
	always        = "SELECT 1"
	anyTable      = "SELECT relname FROM subjects"
	plainTable    = anyTable + " WHERE relkind = 'r'"
	anyField      = "SELECT relname || ' ' || attname FROM fields"
	anyKey        = "SELECT relname || ' ' || conname FROM subjects s JOIN pg_constraint ON conrelid = s.oid AND contype = 'p'"
	anyPartition  = "SELECT relname || ' ' || inhrelid::regclass FROM subjects JOIN pg_inherits ON inhparent = oid"
	anyLeaf       = "SELECT relid::text FROM subjects, pg_partition_tree(oid) WHERE isleaf AND level > 0"
	anyLabel      = "SELECT relname || ' ' || enumlabel FROM subjects, pg_enum"
	// clearRange takes a range's rows out of a default partition.
	clearRange = "LOCK $1; DELETE FROM $1 WHERE id >= $2 AND id < $2 + 50; "
	reuseLabel = "; ALTER TYPE mood RENAME VALUE '$2' TO 'l#'; ALTER TYPE mood ADD VALUE '$2'"
	freeRange  = `SELECT relname || ' ' || low FROM subjects s, generate_series(0, 150, 50) low WHERE s.oid IN (SELECT partrelid FROM pg_partitioned_table WHERE partstrat = 'r') AND NOT EXISTS (
		SELECT FROM pg_inherits JOIN pg_class c ON c.oid = inhrelid WHERE inhparent = s.oid AND pg_get_expr(relpartbound, c.oid) LIKE '%FROM (' || low || ')%')`
)

var creations = []migration{
	{always, "CREATE TABLE t#" + randomColumns + "; ALTER TABLE t# ADD PRIMARY KEY (id)" + randomRows},
	{always, "CREATE TABLE t#" + randomColumns + "; ALTER TABLE t# REPLICA IDENTITY FULL" + randomRows},
	{always, "CREATE TABLE t#" + randomColumns + ` PARTITION BY RANGE (id); ALTER TABLE t# ADD PRIMARY KEY (id);
		CREATE TABLE p#a PARTITION OF t# FOR VALUES FROM (0) TO (50); CREATE TABLE p#b PARTITION OF t# FOR VALUES FROM (50) TO (100)` + randomRows},
	{always, "CREATE TABLE t#" + randomColumns + ` PARTITION BY RANGE (id); ALTER TABLE t# ADD PRIMARY KEY (id);
		CREATE TABLE p#a PARTITION OF t# FOR VALUES FROM (0) TO (50); CREATE TABLE p#b PARTITION OF t# DEFAULT PARTITION BY HASH (id);
		CREATE TABLE p#c PARTITION OF p#b FOR VALUES WITH (MODULUS 2, REMAINDER 0); CREATE TABLE p#d PARTITION OF p#b FOR VALUES WITH (MODULUS 2, REMAINDER 1)` + randomRows},
}

var migrations = append([]migration{
	{anyTable, "ALTER TABLE $1 ADD c# int"},
	{anyTable, "ALTER TABLE $1 ADD c# varchar(5) DEFAULT '#'"},
	{anyTable, "ALTER TABLE $1 ADD c# int DEFAULT random() * 99"},
	{anyTable, "ALTER TABLE $1 ADD c# numeric(5,1); UPDATE $1 SET c# = id"},
	{anyTable, "ALTER TABLE $1 ADD g# int GENERATED ALWAYS AS (id + #) STORED"},
	{anyField, "ALTER TABLE $1 DROP $2"},
	{anyField, "ALTER TABLE $1 RENAME $2 TO $2_#"},
	{anyField, "ALTER TABLE $1 DROP $2; ALTER TABLE $1 ADD $2 int DEFAULT #"},
	{anyField + " WHERE atttypid = 'varchar'::regtype", "ALTER TABLE $1 ALTER $2 TYPE varchar(1#)"},
	{anyField + " WHERE atttypid = 'numeric'::regtype", "ALTER TABLE $1 ALTER $2 TYPE numeric(20,1)"},
	{anyField + " WHERE attname ~ '^c' AND atttypid = 'int'::regtype", "ALTER TABLE $1 ALTER $2 TYPE bigint"},
	{anyField + " WHERE attname ~ '^c'", "ALTER TABLE $1 ALTER $2 DROP DEFAULT, ALTER $2 TYPE int USING id + #"},
	{anyKey, "ALTER TABLE $1 DROP CONSTRAINT $2, ADD k# int DEFAULT 0; ALTER TABLE $1 ADD PRIMARY KEY (k#, id)"},
	{anyKey + " WHERE relkind = 'r'", "ALTER TABLE $1 DROP CONSTRAINT $2, REPLICA IDENTITY FULL"},
	{anyTable, "ALTER TABLE $1 RENAME TO t#"},
	{anyTable + " WHERE (SELECT count(*) FROM subjects) > 3", "DROP TABLE $1"},
	{plainTable, `LOCK $1; CREATE TABLE next (LIKE $1 INCLUDING ALL); ALTER TABLE next REPLICA IDENTITY FULL; INSERT INTO next (id) SELECT DISTINCT id FROM $1;
		DROP TABLE $1; ALTER TABLE next RENAME TO $1`},
	{anyTable, "TRUNCATE $1"},
	{anyTable, "VACUUM FULL $1"},
	{plainTable, "CREATE INDEX CONCURRENTLY ON $1 (id)"},
	{freeRange, clearRange + "CREATE TABLE p# PARTITION OF $1 FOR VALUES FROM ($2) TO ($2 + 50); INSERT INTO $1 (id) VALUES ($2)"},
	{freeRange, clearRange + "CREATE TABLE p# (LIKE $1 INCLUDING ALL); INSERT INTO p# (id) VALUES ($2); ALTER TABLE $1 ATTACH PARTITION p# FOR VALUES FROM ($2) TO ($2 + 50)"},
	{anyPartition, "ALTER TABLE $1 DETACH PARTITION $2"},
	{anyPartition, "DROP TABLE $2"},
	{anyPartition, "TRUNCATE $2"},
	{anyLeaf, "TRUNCATE $1"},
	{anyLeaf, "VACUUM FULL $1"},
	{anyLabel, "ALTER TABLE $1 ADD e# mood[]; UPDATE $1 SET e# = '{$2}' WHERE id % 3 = 0" + reuseLabel},
	{anyLabel, "ALTER TABLE $1 ADD r# pair; UPDATE $1 SET r#.m = '$2' WHERE id % 3 = 0; ALTER TYPE pair ADD ATTRIBUTE a# int"},
	{anyTable + " WHERE getdatabaseencoding() = 'SQL_ASCII'", "BEGIN; UPDATE $1 SET doc = " + stored("e9") + " WHERE id % 9 = 0; COMMIT; UPDATE $1 SET doc = 'é' WHERE octet_length(doc) = 1"},
	{"SELECT enumlabel FROM pg_enum", "ALTER TYPE mood ADD VALUE 'l#' BEFORE '$1'"},
	{"SELECT enumlabel FROM pg_enum", "ALTER TYPE mood RENAME VALUE '$1' TO 'l#'"},
}, creations...)

// migrate reports whether the migration has a candidate.
func (p *postgres) migrate(m migration, step int, random *rand.Rand) bool {
	candidates := p.sql(m.candidates + " ORDER BY 1")
	if len(candidates) == 0 {
		return false
	}
	first, second, _ := strings.Cut(candidates[random.IntN(len(candidates))], " ")
	text := strings.NewReplacer("$1", first, "$2", second, "#", fmt.Sprint(step)).Replace(m.text)
	p.t.Log(text)
	p.sql(setLockTimeout, text)
	return true
}

// A seed fixes the migrations and the kills, but not how they interleave with the writes and the mirror.
func TestRandomMigrations(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := startEncoded(t, []string{"UTF8", "SQL_ASCII"}[seed%2], randomSchema)
			random, values := rand.New(rand.NewPCG(seed, 0)), rand.New(rand.NewPCG(seed, 1))
			for step, creation := range creations {
				p.migrate(creation, step, random)
			}
			write := func() string { return fmt.Sprintf("CALL write(%d)", values.Int32()) }
			stop := p.keepWriting(write)
			m := p.follow("--tables", "public.*")
			compare := func() {
				stop()
				p.settle("public")
				tables := append(p.sql(anyTable), "ledger")
				p.awaitTables(tables...)
				for _, table := range tables {
					query := "SELECT to_jsonb(whole)::text FROM " + table + " whole"
					texts := p.sql("SELECT coalesce(string_agg(format('%L, %1$I::text', attname), ', '), '') FROM pg_attribute WHERE atttypid = 'pair'::regtype AND attrelid = '" + table + "'::regclass")
					p.sameRows("SELECT (to_jsonb(whole) || jsonb_build_object("+texts[0]+"))::text FROM "+table+" whole", query) // Skein has a composite value as text.
				}
			}
			kills := random.IntN(3)
			for step := 1; step <= *steps; step++ {
				for done := false; !done; {
					done = p.migrate(migrations[random.IntN(len(migrations))], len(creations)+step, random)
				}
				p.await(fmt.Sprintf("SELECT count(*) > %s + %d FROM ledger", p.sql("SELECT count(*) FROM ledger")[0], random.IntN(20)), "t")
				if step%10 == 0 { // A later copy would hide a difference.
					compare()
					stop = p.keepWriting(write)
				} else if random.IntN(5) == 0 {
					kills++
					victim := []string{"the mirror", "Skein", "PostgreSQL"}[kills%3]
					t.Log("killing", victim)
					switch victim {
					case "the mirror":
						if m.Kill(); m.Cmd.ProcessState.Exited() {
							t.Fatal("the mirror had ended by itself")
						}
						m = p.launch("--tables", "public.*")
						p.follower = m
					case "Skein":
						p.server.Kill()
						p.startSkein()
					case "PostgreSQL":
						p.Crash()
						p.Start()
					}
				}
			}
			p.settle("public")
			p.verify(0, nil, `"ledger": equal`)
			compare()
			p.await(leftInSource, "2")
		})
	}
}
