package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"

	"skein/internal/base/compat"
	"skein/internal/cli/client"
	"skein/internal/metastore"
	"skein/internal/proto/archiveproto"
	"skein/internal/proto/backupproto"
)

// hasOrigins reports whether a cluster keeps marks and the origins of rows. It names a version and no gate, because the
// command must still back up older clusters when the gate has been deleted.
func hasOrigins(c compat.Cluster) bool { return c.Active >= 7 }

// proof says which row ids of earlier backups still stand for the same rows, in one attempt to copy all tables.
// See metastore.BackupMark.
type proof struct {
	// own is the mark of this attempt.
	own metastore.BackupMark
	// steps has the step that the cluster remembers of each earlier mark.
	steps map[string]int64
	// snapshot is the timestamp at which the attempt reads.
	snapshot uint64
}

// beginProof creates the mark of an attempt, and asks for the marks of the files that it might reuse.
func (b *backup) beginProof(ctx context.Context, c *client.Client) (*proof, error) {
	p := &proof{own: metastore.BackupMark{ID: fmt.Sprintf("%016x", rand.Uint64())}, steps: map[string]int64{}}
	ask := b.known.markIDs()
	var reply backupproto.MarkReply
	request := backupproto.MarkRequest{From: p.own, Ask: ask[:min(len(ask), metastore.MaxBackupMarks)]}
	if err := runAction(ctx, c, backupproto.ActionMark, request, &reply); err != nil {
		return nil, err
	}
	p.own.Step++
	for _, m := range reply.Marks {
		p.steps[m.ID] = m.Step
	}
	p.snapshot = reply.Snapshot
	if b.moment != 0 {
		p.snapshot = archiveproto.TimestampOf(b.moment)
	}
	return p, nil
}

// advance takes the mark a step further. The new step vouches for all row ids that the attempt has seen so far.
func (p *proof) advance(ctx context.Context, c *client.Client) error {
	if err := runAction(ctx, c, backupproto.ActionMark, backupproto.MarkRequest{From: p.own}, &backupproto.MarkReply{}); err != nil {
		return err
	}
	p.own.Step++
	return nil
}

// holds reports whether the ids that were recorded under a mark still stand for the same rows.
func (p *proof) holds(m metastore.BackupMark) bool {
	return m.ID == p.own.ID || m.Step > 0 && p.steps[m.ID] >= m.Step
}

// runAction sends an action whose request and reply are JSON.
func runAction(ctx context.Context, c *client.Client, action string, request, reply any) error {
	body, _ := json.Marshal(request) // It has only texts and integers.
	body, err := c.ActionWith(ctx, action, body)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(body, reply); err != nil {
		return fmt.Errorf("reading the answer to %s: %w", action, err)
	}
	return nil
}
