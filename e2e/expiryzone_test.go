package e2e

import (
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// TestExpiryKeepsRowsAcrossTimeZones changes the ttl's column in sessions of other zones. Each table has a row that must stay.
func TestExpiryKeepsRowsAcrossTimeZones(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, t.TempDir()).Flight)
	const west, east, refused = "America/Los_Angeles", "Asia/Tokyo", "55000"
	cases := []struct{ made, column, session, action, want string }{
		{"UTC", "timestamptz", west, "ALTER seen TYPE timestamp", west},
		{"UTC", "timestamptz", west, "ALTER seen TYPE timestamp(0) USING seen::timestamp, SET (ttl = '2 hours')", west},
		{"UTC", "timestamptz", west, "ALTER seen TYPE date", west},
		{"UTC", "timestamptz", east, "ALTER seen TYPE timestamp", "UTC"},
		{east, "timestamptz", "UTC", "ALTER seen TYPE timestamp", "UTC"},
		{west, "timestamptz", east, "ALTER seen TYPE date", west},
		{"UTC", "timestamptz", "UTC", "ALTER seen TYPE timestamp USING seen AT TIME ZONE '" + west + "'", refused},
		{"UTC", "timestamptz", "UTC", "ALTER seen TYPE timestamp USING seen AT TIME ZONE '" + west + "', SET (ttl_time_zone = '" + west + "')", west},
		{"UTC", "timestamptz", west, "ALTER seen TYPE timestamptz(0)", "UTC"},
		{"UTC", "timestamptz", west, "ADD wall timestamp DEFAULT localtimestamp, SET (ttl_column = 'wall')", west},
		{"UTC", "timestamptz GENERATED ALWAYS AS (born) STORED", "UTC", "ALTER seen SET EXPRESSION AS (to_timestamp(0))", refused},
		{"UTC", "timestamp", east, "ALTER seen TYPE timestamptz", refused},
		{"UTC", "timestamp", east, "ALTER seen TYPE timestamptz USING seen AT TIME ZONE 'UTC'", "UTC"},
		{"UTC", "timestamp", west, "ALTER seen TYPE timestamptz", "UTC"},
		{west, "timestamp", "UTC", "ALTER seen TYPE timestamptz", refused},
		{west, "timestamp", east, "ALTER seen TYPE date", west},
		{west, "timestamp", east, "SET (ttl = '2 hours')", west},
		{"UTC", "date", "UTC", "ALTER seen TYPE timestamp", refused},
		{"UTC", "date", east, "ALTER seen TYPE timestamptz USING seen + 1", refused},
		{east, "date", "UTC", "ALTER seen TYPE timestamp USING seen + 1", east},
	}
	for i, test := range cases {
		if !strings.Contains(test.column, "born") {
			test.column += " DEFAULT now()"
		}
		harness.MustExec(t, c, fmt.Sprintf(`SET TimeZone = '%s';
			CREATE TABLE e%d (id int, born timestamptz DEFAULT now(), seen %s) WITH (ttl = '1 hour', ttl_column = 'seen');
			INSERT INTO e%[2]d (id) VALUES (1); SET TimeZone = '%[4]s'`, test.made, i, test.column, test.session))
		alter := fmt.Sprintf("ALTER TABLE e%d %s", i, test.action)
		if test.want == refused {
			harness.Refused(t, c, alter, refused)
			harness.MustExec(t, c, "BEGIN")
			harness.Refused(t, c, alter, refused)
			harness.MustExec(t, c, "COMMIT")
			continue
		}
		harness.MustExec(t, c, alter)
		harness.ExpectRows(t, c, fmt.Sprintf("SELECT coalesce(substring(reloptions::text FROM 'ttl_time_zone=([A-Za-z_/]+)'), 'UTC') FROM pg_class WHERE relname = 'e%d'", i), test.want)
	}
	for i, test := range cases { // The removal of an old row shows that a pass has judged the other one.
		column := "seen"
		if strings.Contains(test.action, "wall") {
			column = "wall"
		} else if strings.Contains(test.column, "born") {
			column = "born"
		}
		harness.MustExec(t, c, fmt.Sprintf("INSERT INTO e%d (id, %s) VALUES (2, '2020-01-01')", i, column))
	}
	for i := range cases {
		harness.Until(t, c, fmt.Sprintf("SELECT id FROM e%d", i), "1")
	}
}

func TestRestoredLocalTimesKeepTheirZone(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, t.TempDir()).Flight)
	harness.MustExec(t, c, `SET TimeZone = 'America/Los_Angeles';
		CREATE TABLE kept WITH (ttl = '1 hour') AS SELECT localtimestamp AS seen; CREATE TABLE later AS TABLE kept`)
	before, err := harness.Query(harness.Context(t), c, "SELECT clock_timestamp()::text")
	harness.NoError(t, err)
	for _, table := range []string{"kept", "later"} {
		harness.MustExec(t, c, fmt.Sprintf(`ALTER TABLE %s ALTER seen TYPE timestamptz; ALTER TABLE %[1]s SET (ttl = '1 hour', ttl_time_zone = 'UTC')`, table))
		harness.MustExec(t, c, fmt.Sprintf("RESTORE TABLE %s AS OF SYSTEM TIME '%s'", table, before[0]))
	}
	harness.ExpectRows(t, c, `SELECT relname, coalesce(reloptions::text, '') LIKE '%ttl=%', coalesce(reloptions::text, '') LIKE '%Los_Angeles%'
		FROM pg_class WHERE relname IN ('kept', 'later') ORDER BY 1`, "kept,true,true", "later,false,false")
}
