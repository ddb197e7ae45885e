package interleave

// The templates of generated statements, by family. They use the tables t (k, u, v), its child c (id, k, v), and
// log (k, v), which has no key. "; " separates the steps of a template.
//
// No outcome may depend on the order in which a statement meets its rows. So no statement gives new keys to several
// existing rows, which PostgreSQL checks one by one.
var (
	inserts = []string{
		"INSERT INTO t (k, u, v) VALUES ({$k|$other}, $n, $n)",
		"INSERT INTO t (k, u, v) VALUES ($n, $n, $n)",
		"INSERT INTO t (k, v) VALUES ($n, $n), ($k, $n)",
		"INSERT INTO t (k, v) SELECT g, $n FROM generate_series($k, $k) g",
		"INSERT INTO t (k, v) SELECT k + 10, $n FROM t WHERE k = $k",
	}
	updates = []string{
		"UPDATE t SET v = v + 1 WHERE k = $k{| RETURNING v}",
		"UPDATE t SET v = $n WHERE k = $k",
		"UPDATE t SET v = v + 1 WHERE {v % 2 = 0|k >= $k|k IN ($k, $other)}",
		"UPDATE t SET k = {$other|$other|$k} WHERE k = $k",
	}
	deletes = []string{
		"DELETE FROM t WHERE k = $k{| RETURNING v}",
		"DELETE FROM t WHERE k = $k",
		"DELETE FROM t WHERE {v % 2 = 1|k IN ($k, $other)}",
	}
	upserts = []string{
		"INSERT INTO t (k, u, v) VALUES ($k, $n, $n) ON CONFLICT {|(k) }DO NOTHING{|| RETURNING k}",
		"INSERT INTO t (k, v) SELECT g, $n FROM generate_series($k, $k + 1) g ON CONFLICT DO NOTHING",
		"INSERT INTO t (k, u, v) VALUES ($k, $n, $n) ON CONFLICT (k) DO UPDATE SET u = excluded.u, v = excluded.v",
		"INSERT INTO t (k, v) VALUES ($k, $n){|, ($other, $n)} ON CONFLICT (k) DO UPDATE SET v = t.v + 1{| RETURNING k, v}",
		"INSERT INTO t (k, v) VALUES ($k, $n) ON CONFLICT (k) DO UPDATE SET v = t.v + 1 WHERE t.v % 2 = {0|1}",
		"INSERT INTO t (k, v) VALUES ($k, $n) ON CONFLICT (k) DO UPDATE SET v = excluded.v WHERE t.v {>|<} 100",
	}
	uniqueKeyWrites = []string{
		"INSERT INTO t (k, u, v) VALUES ($n, $k, $n)",
		"INSERT INTO t (k, u, v) VALUES ($n, $k, $n) ON CONFLICT {|(u) }DO NOTHING",
		"INSERT INTO t (k, u, v) VALUES ($n, $k, $n) ON CONFLICT (u) DO UPDATE SET v = t.v + 1{| WHERE t.v % 2 = 0| WHERE t.v % 2 = 1}",
		"INSERT INTO t (k, u, v) SELECT $n, g, $n FROM generate_series($k, $k) g",
		"UPDATE t SET u = {$other|NULL} WHERE {k|u} = $k",
		"DELETE FROM t WHERE u = $k",
	}
	merges = []string{
		"MERGE INTO t USING (VALUES ($k){|, ($other)}) s (k) ON t.k = s.k WHEN MATCHED THEN UPDATE SET v = t.v + 1 WHEN NOT MATCHED THEN INSERT (k, v) VALUES (s.k, $n)",
		"MERGE INTO t USING (VALUES ($k)) s (k) ON t.k = s.k WHEN MATCHED AND t.v % 2 = 0 THEN DELETE WHEN MATCHED THEN UPDATE SET v = $n",
	}
	lockingQueries = []string{
		"SELECT k, v FROM t WHERE k = $k FOR UPDATE",
		"SELECT k, v FROM t WHERE {k = $k|k = $k|k >= $k|v % 2 = 0} FOR {UPDATE|NO KEY UPDATE|SHARE|KEY SHARE}",
		"SELECT k, v FROM t WHERE k = $k FOR {UPDATE|NO KEY UPDATE|SHARE|KEY SHARE} {NOWAIT|SKIP LOCKED}",
		"SELECT k, v FROM t ORDER BY k LIMIT {1|2} FOR {UPDATE|NO KEY UPDATE|SHARE} SKIP LOCKED",
	}
	lockedWrites = []string{
		"SELECT k, v FROM t WHERE k = $k FOR UPDATE; DELETE FROM t WHERE k = $k",
		"SELECT k, v FROM t WHERE k = $k FOR {UPDATE|NO KEY UPDATE|SHARE|KEY SHARE}; UPDATE t SET {v = v * 2|k = $other} WHERE k = $k",
		"INSERT INTO t (k, v) VALUES ($k, $n) ON CONFLICT (k) DO UPDATE SET v = 0 WHERE false; UPDATE t SET v = v * 2 WHERE k = $k",
	}
	plainQueries  = []string{"SELECT k, u, v FROM t", "SELECT k, v FROM log"}
	keylessWrites = []string{
		"INSERT INTO log (k, v) VALUES ($k, $n)",
		"UPDATE log SET v = v + 1 WHERE k = $k",
		"DELETE FROM log WHERE k = $k",
	}
	childWrites = []string{
		"INSERT INTO c (id, k, v) VALUES ($n, $k, $n)",
		"INSERT INTO c (id, k, v) VALUES ($n, $k, $n)",
		"INSERT INTO c (id, k, v) VALUES ({1|2|3}, $k, $n) ON CONFLICT (id) DO UPDATE SET k = excluded.k, v = excluded.v",
		"UPDATE c SET {k = $k|v = v + 1} WHERE id = {1|2}",
		"DELETE FROM c WHERE k = $k",
	}

	// These read one table and write another. In Skein, that read takes no lock, so they are not mixed with migrations.
	crossTableWrites = []string{
		"INSERT INTO log (k, v) SELECT k, v FROM t{| WHERE k = $k}",
		"INSERT INTO t (k, v) SELECT DISTINCT k + 2, $n FROM log{| ON CONFLICT DO NOTHING}",
		"UPDATE t SET v = v + 1 WHERE k IN (SELECT k FROM log)",
		"WITH moved AS (DELETE FROM t WHERE k = $k RETURNING k, v) INSERT INTO log (k, v) SELECT k, v FROM moved",
	}
	childrenFromParents = []string{"INSERT INTO c (id, k, v) SELECT $n * 1000 + k, k, $n FROM t{| WHERE k = $k}"}
)

// The templates of migrations.
var (
	rebuilds = []string{
		"ALTER TABLE t RENAME TO old$n; CREATE TABLE t ($columns); INSERT INTO t (k, u, v) SELECT k, u, v FROM old$n; DROP TABLE old$n",
		"ALTER TABLE log RENAME TO old$n; CREATE TABLE log (k int, v int); INSERT INTO log (k, v) SELECT k, v FROM old$n",
		"LOCK TABLE t{| IN EXCLUSIVE MODE}; CREATE TABLE new$n ($columns); INSERT INTO new$n (k, u, v) SELECT k, u, v FROM t; DROP TABLE t; ALTER TABLE new$n RENAME TO t",
		"DROP TABLE t; CREATE TABLE t ($columns); INSERT INTO t (k, u, v) VALUES ($k, $k, $n)",
	}
	reloads = []string{
		"TRUNCATE log; INSERT INTO log (k, v) SELECT g, $n FROM generate_series(1, 2) g",
		"TRUNCATE t; INSERT INTO t (k, u, v) VALUES ($k, $k, $n), ($n, $n, $n)",
		"TRUNCATE {t|log|t, log}",
	}
	alterations = []string{
		"ALTER TABLE {t|t|log} ADD COLUMN x$n int{| DEFAULT $n}",
		"ALTER TABLE t ADD COLUMN x$n int; UPDATE t SET x$n = v",
		"ALTER TABLE t ALTER v {TYPE bigint|SET NOT NULL|SET DEFAULT $n}",
		"ALTER TABLE t ADD CONSTRAINT check$n CHECK (v <> {11|22|31})", // Only PostgreSQL checks a row that an upsert proposes in vain.
		"CREATE INDEX index$n ON {t|t|log} (v)",
	}
	tableLocks = []string{
		"LOCK TABLE {t|t|log} IN {SHARE|SHARE ROW EXCLUSIVE} MODE",
		"LOCK TABLE {t|t|log} IN {EXCLUSIVE|ACCESS EXCLUSIVE} MODE{| NOWAIT}",
		"LOCK TABLE t IN {SHARE|EXCLUSIVE} MODE; UPDATE t SET v = v + 1",
	}
	childMigrations = []string{
		"TRUNCATE {c|t, c|t CASCADE}",
		"TRUNCATE t, c; INSERT INTO t (k, u, v) VALUES ($k, $k, $n)",
		"ALTER TABLE c ADD COLUMN x$n int",
		"ALTER TABLE log ADD CONSTRAINT key$n FOREIGN KEY (k) REFERENCES t ON DELETE CASCADE",
		"LOCK TABLE t; DROP TABLE c; CREATE TABLE c (id int PRIMARY KEY, k int REFERENCES t ON DELETE CASCADE, v int)",
	}
)
