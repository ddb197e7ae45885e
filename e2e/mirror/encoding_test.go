package mirror

import (
	"fmt"
	"testing"
)

// startEncoded returns a pair whose database has an encoding.
func startEncoded(t *testing.T, encoding string, setup ...string) *pair {
	p := startPair(t, "CREATE DATABASE encoded TEMPLATE template0 LOCALE 'C' ENCODING '"+encoding+"'")
	p.Database = "encoded"
	p.sql(setup...)
	return p
}

// stored is an expression for bytes in the database's encoding.
func stored(hex string) string { return `convert_from('\x` + hex + `', getdatabaseencoding())` }

func TestInvalidText(t *testing.T) {
	bad := stored("81")
	p := startEncoded(t, "WIN1252", otherTable, `CREATE TABLE early (id int PRIMARY KEY, "é" text); INSERT INTO early VALUES (1, 'é€'), (7, `+bad+`);
		CREATE TABLE late (id text PRIMARY KEY, list text[], doc jsonb)`)
	m := p.follow("--tables", "early,late,other")
	p.awaitState("early", "failed", `column "é"`, "key (7)", "0x81", "WIN1252")
	p.sql("DELETE FROM early WHERE id = 7", "INSERT INTO late VALUES ('ß', ARRAY["+bad+"])", "UPDATE other SET n = 5")
	p.awaitState("late", "failed", `column "list"`, "key (ß)")
	p.same("other")
	p.verify(1, nil, `"other": equal`, `"late": not compared`)
	p.sql(`UPDATE late SET list = '{œ}', doc = '{"ü": "€"}'`)
	p.settle("public")
	p.sql(`INSERT INTO early VALUES (2, 'Šž…')`)
	p.same("early", "late")
	m.Stop()
}

func TestEncodings(t *testing.T) {
	for _, c := range []struct{ encoding, valid, invalid string }{
		{"SQL_ASCII", "é日本\ufffd😀", "e9"}, {"WIN1251", "жЁ№", "98"}, {"LATIN3", "ĉĝħ", "a5"},
		{"EUC_JP", "日本ｱ丂", "a9a1"}, {"EUC_TW", "臺灣乂", "a3fe"}, {"EUC_KR", "한국", "c9a1"}, {"EUC_JIS_2004", "か゚𠀋", "8fa2a1"},
	} {
		t.Run(c.encoding, func(t *testing.T) {
			needVersion(t, 15)
			name, bad := string([]rune(c.valid)[:1]), stored(c.invalid)
			if c.encoding == "EUC_JIS_2004" {
				name = "名"
			}
			write := func(id int) string {
				return fmt.Sprintf(`INSERT INTO t VALUES ('%[1]s%[2]d', '%[1]s', ARRAY['%[1]s'], '"%[1]s"', '%[1]s', %[3]s)`, c.valid, id, bad)
			}
			p := startEncoded(t, c.encoding, fmt.Sprintf(`CREATE TYPE e AS ENUM ('%s'); CREATE TABLE t (id text PRIMARY KEY, "%s" text, list text[], doc json, e e, hidden text);
				CREATE PUBLICATION "%[2]s" FOR TABLE t (id, "%[2]s", list, doc, e)`, c.valid, name), write(1))
			flags := []string{"--publication", `"` + name + `"`}
			query := `SELECT concat_ws(' ', id, "` + name + `", list[1], doc, e) FROM t`
			m := p.follow(flags...)
			p.sql(write(2), "SELECT pg_logical_emit_message(true, "+bad+", '')", "UPDATE t SET id = id || 'x'")
			p.sameRows(query, query)
			steady(t, m)
			p.verify(0, nil, `"t": equal`)

			// The only table fails, and the mirror goes on, also after a restart.
			p.sql("INSERT INTO t (id) VALUES (" + bad + ")")
			p.awaitState("t", "failed", `column "id"`, "0x"+c.invalid)
			m.Kill()
			m = p.follow(flags...)
			m.AwaitLog("has failed")
			p.sql("UPDATE t SET id = 'corrected' WHERE list IS NULL")
			p.settle("public")
			p.sameRows(query, query)

			m.Stop()
			p.sql("UPDATE t SET doc = to_json(" + bad + ")")
			p.verify(1, nil, `"t": not compared`, "invalid text")
			p.sql("UPDATE t SET doc = '1'")
			p.follow(flags...)
			p.sameRows(query, query)
		})
	}
}

func TestInvalidTextInTheCatalog(t *testing.T) {
	for encoding, invalid := range map[string]string{"SQL_ASCII": "e9", "WIN1252": "81"} {
		t.Run(encoding, func(t *testing.T) {
			p := startEncoded(t, encoding, oneTable, otherTable, "CREATE TYPE mood AS ENUM ('ok'); ALTER TABLE other ADD m mood; CREATE TABLE renamed (id int PRIMARY KEY)")
			p.follow("--tables", "public.*")
			for _, statement := range []string{
				"ALTER TABLE renamed RENAME TO %I", "CREATE TABLE named (%I int PRIMARY KEY)", "ALTER TYPE mood ADD VALUE %L", "ALTER TABLE t ADD s text DEFAULT %L",
			} {
				p.sql(fmt.Sprintf("DO $$ BEGIN EXECUTE format('%s', %s); END $$", statement, stored(invalid)))
			}
			p.awaitState("named", "skipped", "not valid text")
			p.awaitState("t", "failed", `column "s"`)
			p.sql("UPDATE other SET n = 9", "UPDATE t SET s = 'corrected'")
			p.same("other", "t")
		})
	}
}
