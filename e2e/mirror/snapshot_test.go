package mirror

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"skein/e2e/internal/harness"
)

// filler moves the WAL past all positions that a mirror has seen.
const filler = "DROP TABLE IF EXISTS filler; CREATE TABLE filler AS SELECT generate_series(1, 50000)"

// snapshot copies the data directory, with its slots and its timeline. The result goes back to that copy.
func (p *postgres) snapshot(mode string) (restore func()) {
	data, saved := filepath.Join(p.Dir, "data"), filepath.Join(p.Dir, "snapshot")
	p.Stop(mode)
	harness.NoError(p.t, exec.Command("cp", "-a", data, saved).Run())
	p.Start()
	return func() {
		p.Crash()
		harness.NoError(p.t, os.RemoveAll(data))
		harness.NoError(p.t, os.Rename(saved, data))
		p.Start()
	}
}

func TestVolumeSnapshots(t *testing.T) {
	for _, mode := range []string{"fast", "immediate"} {
		for name, c := range map[string]struct {
			undone string
			later  []string
		}{
			"undone rows":       {"INSERT INTO t VALUES (3, 3)", []string{"INSERT INTO t VALUES (4, 4)", filler}},
			"only undone rows":  {"DELETE FROM t", []string{filler}},
			"shorter WAL":       {"DELETE FROM t; " + filler, nil},
			"only skipped rows": {filler, []string{"INSERT INTO t VALUES (4, 4)", filler, filler}},
			"undone copy":       {"ALTER TABLE t ALTER n TYPE int USING n * 10", []string{filler}},
		} {
			t.Run(mode+"/"+name, func(t *testing.T) {
				p := startPair(t, oneTable)
				p.follow("--tables", "t").Stop()
				restore := p.snapshot(mode)
				p.sql(c.undone)
				m := p.follow("--tables", "t")
				p.settle("public")
				p.same("t")
				m.Stop()
				restore()
				p.sql(c.later...)
				for range 2 { // The first refusal must keep the evidence.
					p.launch("--tables", "t").AwaitRefusal("restored", "--recopy")
				}
				p.follow("--tables", "t", "--recopy")
				p.same("t")
			})
		}
	}
}

// A crash also takes the slot back, to its last checkpoint.
func TestRestartIsNoRestore(t *testing.T) {
	p := startPair(t, oneTable, "CREATE TABLE log (n int); ALTER TABLE log REPLICA IDENTITY FULL")
	m := p.follow("--tables", "t,log")
	for _, mode := range []string{"immediate", "fast"} {
		for _, change := range []string{"INSERT INTO log VALUES (1)", filler, "ALTER TABLE t ALTER n TYPE int USING n + 1"} {
			p.sql(change)
			p.settle("public")
			m.Stop()
			p.Stop(mode)
			p.Start()
			p.sql("INSERT INTO log VALUES (2); UPDATE t SET n = n + 1")
			m = p.follow("--tables", "t,log")
			p.same("t", "log")
			expectCopies(t, m.Stderr.String(), "")
		}
	}
}
