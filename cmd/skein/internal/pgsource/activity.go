package pgsource

import (
	"context"
	"time"
)

// Activity describes the open transactions of the database, by the server's clock.
type Activity struct {
	Now time.Time
	// OldestStart is the start of the oldest transaction whose session the role may see, or Now.
	OldestStart time.Time
	// Writers has the ids of the transactions that have written and whose start is hidden: those that are prepared, and
	// those of other roles unless the role has pg_read_all_stats.
	Writers []string
}

// Activity leaves out the server's own processes, and the sessions of mirrors, which write no rows.
func (c *Conn) Activity(ctx context.Context) (a Activity, _ error) {
	err := c.Scan(ctx, `WITH others AS (SELECT xact_start, backend_xid FROM pg_stat_activity WHERE datname = current_database()
			AND pid <> pg_backend_pid() AND coalesce(backend_type, '') NOT IN ('autovacuum worker', 'walsender')
			AND NOT (application_name = $1 AND backend_xid IS NULL))
		SELECT now(), least(now(), (SELECT min(xact_start) FROM others)),
			ARRAY(SELECT backend_xid::text FROM others WHERE xact_start IS NULL AND backend_xid IS NOT NULL
				UNION SELECT transaction::text FROM pg_prepared_xacts WHERE database = current_database())`,
		[]any{applicationName}, &a.Now, &a.OldestStart, &a.Writers)
	return a, err
}
