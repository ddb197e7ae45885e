//go:build unix

package cold

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// reshapes has, for some procedures, the query of the arguments that they may accept.
var reshapes = []struct{ procedure, arguments string }{
	{"split_tablet", "SELECT tablet_id FROM cooling WHERE (SELECT count(*) FROM cooling) < 8"},
	{"merge_tablets", "SELECT a.tablet_id, b.tablet_id FROM cooling a JOIN cooling b USING (table_name) " +
		"WHERE coalesce(a.bucket_high = b.bucket_low, a.tablet_id < b.tablet_id)"}, // Only neighbours merge.
	{"move_replica", "SELECT tablet_id, r.node_id, n.node_id FROM cooling JOIN skein.replicas r USING (tablet_id), skein.nodes n " +
		"WHERE n.state = 'active' AND (tablet_id, n.node_id) NOT IN (SELECT tablet_id, node_id FROM skein.replicas)"},
	{"transfer_leader", "SELECT tablet_id, node_id FROM cooling JOIN skein.replicas USING (tablet_id) WHERE role <> 'leader'"},
}

// operator splits, merges and moves tablets, and their leaders. The cluster may refuse each of its calls.
type operator struct {
	conn   *client.Client
	random *rand.Rand
	logf   func(string, ...any)
	calls  int

	mu   sync.Mutex
	done map[string]int // by procedure
}

// checkAllDone fails unless a call of each procedure has succeeded.
func (o *operator) checkAllDone(context.Context) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, r := range reshapes {
		if o.done[r.procedure] == 0 {
			return fmt.Errorf("no call of %s has succeeded", r.procedure)
		}
	}
	return nil
}

// step calls the next procedure with random arguments. It leaves a slow job to itself.
func (o *operator) step(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	r, choice := reshapes[o.calls%len(reshapes)], o.random.Int()
	o.calls++
	statement := "WITH cooling AS (SELECT * FROM skein.tablets WHERE table_schema = 'public' AND table_name <> 'writes') " + r.arguments + " ORDER BY 1"
	rows, err := harness.Query(ctx, o.conn, statement)
	if err == nil && len(rows) > 0 {
		statement = fmt.Sprintf("CALL skein.%s(%s)", r.procedure, strings.ReplaceAll(rows[choice%len(rows)], ",", ", "))
		if _, err = o.conn.Exec(ctx, statement); err == nil {
			o.logf("%s", statement)
			o.mu.Lock()
			o.done[r.procedure]++
			o.mu.Unlock()
		} else {
			o.logf("%s is refused: %v", statement, err)
		}
	}
	// A transfer that does not complete has no SQLSTATE of its own.
	if refused := r.procedure == "transfer_leader" && harness.SQLState(err) == "XX000"; isFatal(err) && !refused {
		return fmt.Errorf("%s: %w", statement, err)
	}
	sleep(ctx, 500*time.Millisecond) // Rows do not move during a split or a merge.
	return nil
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
