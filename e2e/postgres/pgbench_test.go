package postgres

import (
	"testing"

	"skein/e2e/internal/harness"
)

func TestPgbench(t *testing.T) {
	t.Parallel()
	pgbench, s := pgProgram(t, "pgbench"), start(t)
	run := func(t *testing.T, initialization ...string) {
		s.run(t, "", pgbench, append([]string{"-i", "-q"}, initialization...)...)
		for _, mode := range []string{"simple", "extended", "prepared"} {
			args := []string{"-M", mode, "-c", "4", "-t", "10"}
			if mode != "simple" { // Otherwise it empties the history.
				args = append(args, "-n")
			}
			harness.NoError(t, harness.ContainsAll(s.run(t, "", pgbench, args...), "actually processed: 40/40", "failed transactions: 0 "))
		}
		expectRows(t, s.connect(t), `SELECT count(*), (SELECT count(*) FROM pgbench_accounts), sum(delta) = (SELECT sum(abalance) FROM pgbench_accounts),
			sum(delta) = (SELECT sum(tbalance) FROM pgbench_tellers), sum(delta) = (SELECT sum(bbalance) FROM pgbench_branches) FROM pgbench_history`, "120|100000|t|t|t")
	}
	t.Run("default", func(t *testing.T) { run(t) })
	t.Run("generated in the server, with foreign keys", func(t *testing.T) {
		required(t, "E2E_THOROUGH")
		run(t, "-I", "dtGvpf")
	})
}
