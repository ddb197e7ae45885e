package mirror

import (
	"testing"

	"skein/e2e/internal/harness"
)

func TestSortKeyFollowsTheSource(t *testing.T) {
	p := startPair(t, `CREATE TABLE events (id int PRIMARY KEY, tenant int, "At" date, note text, list int[]);
		INSERT INTO events SELECT i, i % 7, date '2024-01-01' + i, i::text FROM generate_series(1, 500) i;
		CREATE TABLE later (id int PRIMARY KEY)`)
	expectKeys := func(want ...string) {
		t.Helper()
		harness.Until(t, p.skein, `SELECT translate(sort_key, ',"', ';') FROM skein.tables WHERE sort_key IS NOT NULL ORDER BY table_name`, want...)
		harness.MustExec(t, p.skein, "VACUUM events")
		p.sql("UPDATE events SET id = -id WHERE id % 3 = 0")
		p.same("events")
	}
	for flag, code := range map[string]string{"events": "22023", "events=nope": "42703", "events=list": "0A000", "later=id": "42P01"} {
		p.launch("--tables", "events", "--sort-key", flag).AwaitRefusal("--sort-key", code)
	}
	flags := []string{"--tables", "events", "--sort-key", `events=tenant, "At" desc, note`}
	m := p.follow(flags...)
	expectKeys("tenant; At DESC; note")
	p.sql(`ALTER TABLE events RENAME tenant TO shop; ALTER TABLE events DROP "At", ALTER note TYPE jsonb USING note::jsonb`)
	expectKeys("shop")
	m.Stop()

	m = p.follow(append(flags, "--recopy")...)
	expectKeys("shop")
	harness.MustExec(t, p.skein, "ALTER TABLE events SET (sort_key = 'shop DESC')")
	expectKeys("shop DESC")
	m.Stop()

	m = p.follow("--tables", "events,later", "--sort-key", "events=shop,id", "--sort-key", "public.later=id")
	expectKeys("shop; id", "id")
	p.awaitState("later", "following")
	expectCopies(t, m.Stderr.String(), "later")
}
