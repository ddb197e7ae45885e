package mirrorrig

import (
	"context"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
)

// PgbenchTables is the value of --tables that mirrors pgbench's tables.
const PgbenchTables = "pgbench_accounts,pgbench_branches,pgbench_tellers,pgbench_history"

// InitPgbench creates pgbench's tables so that they can be mirrored.
func (r *Rig) InitPgbench(ctx context.Context, scale int) error {
	if _, err := r.pgbench(ctx, "-i", "-q", "-s", strconv.Itoa(scale)); err != nil {
		return err
	}
	return r.Exec(ctx, "ALTER TABLE pgbench_history REPLICA IDENTITY FULL")
}

// RunPgbench runs pgbench at full speed, and returns its transactions a second.
func (r *Rig) RunPgbench(ctx context.Context, clients, seconds int) (tps float64, _ error) {
	out, err := r.pgbench(ctx, "-n", "-M", "prepared", "-c", strconv.Itoa(clients), "-T", strconv.Itoa(seconds))
	if _, rest, _ := strings.Cut(out, "tps = "); err == nil {
		_, err = fmt.Sscan(rest, &tps)
	}
	return tps, err
}

func (r *Rig) pgbench(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, r.Postgres.Program("pgbench"), append(args, r.Postgres.URL)...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("pgbench: %w\n%s", err, out)
	}
	return string(out), err
}
