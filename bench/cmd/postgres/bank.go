package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5"
)

const balancesQuery = `SELECT (SELECT sum(abalance) FROM pgbench_accounts), (SELECT sum(tbalance) FROM pgbench_tellers),
	(SELECT sum(bbalance) FROM pgbench_branches), coalesce(sum(delta), 0), count(*) FROM pgbench_history`

// bank is pgbench's tables on one server or cluster.
type bank struct {
	name, url string
	workers   []string // metrics addresses; none for PostgreSQL
	committed int64    // writing transactions since the load
}

func (b *bank) load(ctx context.Context, o *options) error {
	if _, err := o.pgbench(ctx, b.url, "-i", "-q", "-s", strconv.Itoa(pgbenchScale)); err != nil {
		return fmt.Errorf("loading %s: %w", b.name, err)
	}
	return nil
}

// run runs one of pgbench's scripts. Without -n, pgbench would first empty the history.
func (b *bank) run(ctx context.Context, o *options, script string, seconds int) (s summary, err error) {
	out, err := o.pgbench(ctx, b.url, "-n", "-M", "prepared", "-b", script, "-c", strconv.Itoa(pgbenchClients), "-T", strconv.Itoa(seconds))
	if err == nil {
		s, err = parseSummary(out)
	}
	if err != nil {
		return s, fmt.Errorf("%s: %w", b.name, err)
	}
	if script == transactionScript {
		b.committed += s.transactions
	}
	return s, nil
}

// check fails unless the four tables agree with each other and with the number of transactions.
func (b *bank) check(ctx context.Context) error {
	conn, err := pgx.Connect(ctx, b.url)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	var accounts, tellers, branches, deltas, rows int64
	if err := conn.QueryRow(ctx, balancesQuery).Scan(&accounts, &tellers, &branches, &deltas, &rows); err != nil {
		return fmt.Errorf("%s: %w", b.name, err)
	}
	if accounts != deltas || tellers != deltas || branches != deltas {
		return fmt.Errorf("%s: the sums differ: accounts %d, tellers %d, branches %d, history %d", b.name, accounts, tellers, branches, deltas)
	}
	if rows != b.committed {
		return fmt.Errorf("%s: the history has %d rows after %d transactions", b.name, rows, b.committed)
	}
	fmt.Printf("%s: the balances and the history agree after %d transactions\n", b.name, rows)
	return nil
}
