package worker_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/internal/base/compat"
	"skein/storage"
)

// linkRows returns rows whose names share prefixes, and fill more than one part of a segment.
func linkRows(t *testing.T, count int) *columnar.Batch {
	t.Helper()
	links, err := columnar.NewBuilder(catalog.Text)
	if err != nil {
		t.Fatal(err)
	}
	digest := func(i int) [sha256.Size]byte { return sha256.Sum256(fmt.Append(nil, i)) }
	for i := range count {
		link := fmt.Appendf(nil, "https://%x.example/%x?id=%x", digest(-i/40), digest(-i/8), digest(i))
		if err := links.AppendBytes(link); err != nil {
			t.Fatal(err)
		}
	}
	batch := rows(t, 0, count)
	batch.Cols[2] = links.Finish()
	return batch
}

// Only one part of the first sending reaches the tablet. The second sending follows the finalization.
func TestWriteIsResentAcrossTheFinalization(t *testing.T) {
	t.Parallel()
	for _, gate := range []compat.Gate{compat.BlockedSegments, compat.PrefixedText} {
		t.Run(fmt.Sprint("from version ", gate-1), func(t *testing.T) { resendAcrossTheFinalization(t, int(gate)-1) })
	}
}

func resendAcrossTheFinalization(t *testing.T, before int) {
	c := newCluster(t, 1, nil)
	n := c.nodes[0]
	table := c.createTable("t", nil, 0)
	tablet, batch := table.Tablets[0].ID, linkRows(t, 60_000)
	send := func(version int, txn string) {
		t.Helper()
		meta := *n.Metadata()
		meta.Compatibility.Active = version
		c.metadata.Store(&meta)
		header := &pb.WriteHeader{TransactionId: txn, TableId: uint64(table.ID), TabletId: uint64(tablet), AutoCommit: true}
		w, err := n.conn.Write(t.Context(), header, table.ArrowSchema())
		if err == nil {
			err = w.Send(batch)
		}
		if err == nil {
			_, err = w.Finish()
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	send(before, "model")
	var first storage.Stage
	n.mu.Lock()
	for _, command := range n.proposed {
		if stage, ok := command.(storage.Stage); ok && stage.Part == 0 {
			first = stage
		}
	}
	n.mu.Unlock()
	if first.Parts < 2 {
		t.Fatalf("the segment has %d parts", first.Parts)
	}
	first.Txn = "resent"
	if result, err := n.Propose(t.Context(), tablet, first); err != nil || result.Err != nil {
		t.Fatal(err, result.Err)
	}

	send(int(compat.PrefixedText), "resent")
	if err := n.tablet(tablet).Verify(t.Context(), func(context.Context, int) error { return nil }); err != nil {
		t.Error(err)
	}
}
