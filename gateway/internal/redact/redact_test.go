package redact

import (
	"strings"
	"testing"
)

var masked = map[string]string{
	`CREATE POLICY own ON pay USING (who = 'ann') -- by hand`:         `CREATE POLICY own ON pay USING (who = 'ann') -- by hand`,
	`ALTER TABLE tokens RENAME TO keys`:                               `ALTER TABLE tokens RENAME TO keys`,
	`ALTER TABLE t ALTER secret SET NOT NULL, RENAME a TO b`:          `ALTER TABLE t ALTER secret SET NOT NULL, RENAME a TO b`,
	`GRANT ALL ON set.token TO eve`:                                   `GRANT ALL ON set.token TO eve`,
	`CREATE POLICY set ON tokens TO eve USING (true)`:                 `CREATE POLICY set ON tokens TO eve USING (true)`,
	`ALTER TABLE set.tokens OWNER TO eve; SET app.pwd = 7`:            `ALTER TABLE set.tokens OWNER TO eve; SET app.pwd = ***`,
	`GRANT SELECT (password) ON users TO ann`:                         `GRANT SELECT (password) ON users TO ann`,
	`ALTER USER a PASSWORD *** SUPERUSER`:                             `ALTER USER a PASSWORD *** SUPERUSER`,
	`CREATE TABLE t (api_key varchar(9) DEFAULT 'hunter2')`:           `CREATE TABLE t (api_key varchar(9) DEFAULT '***')`,
	`ALTER TABLE t ALTER api_key SET DEFAULT 'hunter2'`:               `ALTER TABLE t ALTER api_key SET DEFAULT '***'`,
	`ALTER ROLE a SET app.secret TO hunter2, 7`:                       `ALTER ROLE a SET app.secret TO ***, ***`,
	`ALTER ROLE secret SET search_path = a`:                           `ALTER ROLE secret SET search_path = a`,
	`ALTER ROLE a SET "app.Token" = E'hunter2'; SELECT 'x'`:           `ALTER ROLE a SET "app.Token" = '***'; SELECT 'x'`,
	`CALL f('host=a password=hunter2')`:                               `CALL f('***')`,
	`SELECT set_config('app.token', 'hunter2', true)`:                 `SELECT set_config('app.token', '***', true)`,
	`CREATE TABLE t AS FROM 's3://key:hunter2@b/a.csv?sig=hunter2'`:   `CREATE TABLE t AS FROM 's3://***@b/a.csv?***'`,
	"DROP TABLE t -- it's the password hunter2\nCASCADE":              `DROP TABLE t /* *** */ CASCADE`,
	`CREATE FUNCTION f() AS $b$ SELECT 1 WHERE token = 'hunter2' $b$`: `CREATE FUNCTION f() AS $b$ SELECT 1 WHERE token = '***' $b$`,
	`CREATE FUNCTION f() AS $$ SELECT token FROM t $$`:                `CREATE FUNCTION f() AS $$ SELECT token FROM t $$`,
	`COMMENT ON TABLE t IS $$password: hunter2$$`:                     `COMMENT ON TABLE t IS '***'`,
	`SELECT $a$ $b$ $c$ $d$ pwd = 'hunter2' $d$ $c$ $b$ $a$`:          `SELECT $a$ $b$ $c$ '***' $c$ $b$ $a$`,
}

func TestStatement(t *testing.T) {
	for text, want := range masked {
		if got := Statement(text); got != want {
			t.Errorf("%s\n got %s\nwant %s", text, got, want)
		}
	}
}

func FuzzStatement(f *testing.F) {
	for text := range masked {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, rest string) {
		if got := Statement("SET app.secret = 'hunter2'; " + rest); !strings.HasPrefix(got, "SET app.secret = '***';") {
			t.Errorf("got %q", got)
		}
	})
}
