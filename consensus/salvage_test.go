package consensus

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/consensus/internal/generation"
	"skein/internal/metastore/metastoretest"
	"skein/internal/testing/testtier"
)

// Without its generations, a node cannot show its peers that it has forgotten nothing. It keeps its rows, and runs only alone.
func TestSalvageOfDamagedGenerations(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 2} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			if nodes > 1 {
				testtier.Long(t)
			}
			t.Parallel()
			c := newCluster(t, nodes, nil)
			for id := range c.members {
				c.start(id)
			}
			c.ready()
			table := c.create(1, metastoretest.PlainTable("t", nodes))
			tablet := table.Tablets[0].ID
			c.commit(1, table, tablet, 1)
			for id := range c.members {
				c.stop(id)
			}
			ctx, dir := consensustest.Context(t), c.config(1).DataDir
			if err := os.WriteFile(filepath.Join(dir, "raft", generation.FileName), []byte("damaged"), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := Salvage(ctx, dir, true, io.Discard, consensustest.Logger()); err != nil {
				t.Fatal(err)
			}
			if report, err := VerifyDirectory(ctx, dir); err != nil || len(report.Problems)+len(report.Unneeded) > 0 {
				t.Fatalf("after the salvage: %+v, %v", report, err)
			}
			if nodes > 1 {
				c.refuses(1, ErrRolledBack)
				c.expectRecovery(c.recovering([]catalog.NodeID{1}, 2), true, "recovery is complete")
			}
			c.start(1)
			c.awaitRecovery()
			c.ready()
			c.commit(1, table, tablet, 2)
			c.expectRows(tablet, 2)
		})
	}
}
