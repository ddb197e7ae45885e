package scheduler

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/sqlstate"
	"skein/storage"
)

// reshape is one epoch, that is one attempt, of a split or merge.
type reshape struct {
	*reshaper
	job       metastore.Job
	detail    metastore.Reshape
	sources   []*storage.Tablet
	copies    []*storage.Copy
	adopts    int
	seals     uint64               // the number of Seals proposed
	lockMoves int                  // the number of failed attempts to move the locks
	firstSeen map[string]time.Time // when each open transaction on the sources was first seen
	paused    time.Duration        // how long the cutover blocked writers
}

// build copies the sources and publishes the targets. It returns the published job.
func (d *reshape) build(ctx context.Context) (metastore.Job, error) {
	if err := d.open(ctx); err != nil {
		return d.job, err
	}
	defer func() {
		for _, c := range d.copies {
			c.Release()
		}
	}()
	// Only the first copy yields. The later rounds must outrun the writes, and the last one blocks them.
	cycle := syncutil.NewDutyCycle(d.Congested)
	yielding := func(ctx context.Context, step storage.CopyStep) error {
		cycle.Yield(ctx.Done())
		return d.adopt(ctx, step)
	}
	if _, err := d.rounds(ctx, yielding); err != nil {
		return d.job, err
	}
	d.reached(FaultBuilt)
	if err := d.advance(ctx, metastore.PhaseCatching, ""); err != nil {
		return d.job, err
	}
	pause := 100 * time.Millisecond
	for {
		if err := d.catchUp(ctx); err != nil {
			return d.job, err
		}
		d.reached(FaultCaughtUp)
		if waits := d.waitsFor(); waits != "" {
			if err := d.advance(ctx, metastore.PhaseCatching, waits); err != nil {
				return d.job, err
			}
		} else if job, done, err := d.cutOver(ctx); done || err != nil {
			return job, err
		}
		if !syncutil.Sleep(ctx, pause/2+rand.N(pause)) {
			return d.job, context.Cause(ctx)
		}
		pause = min(2*pause, 2*time.Second)
	}
}

// catchUp copies in rounds until a round has at most smallRound changes.
func (d *reshape) catchUp(ctx context.Context) error {
	for range maxRounds {
		if changes, err := d.rounds(ctx, d.adopt); err != nil || changes <= smallRound {
			return err
		}
	}
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "after %d rounds of copying there were still more than %d changes since the last",
		maxRounds, smallRound).WithHint("Try again when less is written to the table.")
}

// open releases any seal of an earlier epoch, which unblocks writers and keeps that epoch from sealing again. It then
// waits for the targets to elect leaders.
func (d *reshape) open(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, reshapeTimeout)
	defer cancel()
	for i := range d.detail.Sources {
		id := d.detail.Sources[i].ID
		if err := d.Host.AwaitLeader(ctx, id); err != nil {
			return err
		}
		if err := d.release(ctx, id, d.job.ID, d.sealNumber()); err != nil {
			return fmt.Errorf("opening tablet %d: %w", id, err)
		}
		tablet, ok := d.Host.Tablet(id)
		if !ok {
			return fmt.Errorf("tablet %d: tablet has no replica on this node", id)
		}
		d.sources = append(d.sources, tablet)
	}
	d.reached(FaultOpened)
	for i := range d.detail.Targets {
		if err := d.Host.AwaitLeader(ctx, d.detail.Targets[i].ID); err != nil {
			return err
		}
	}
	next := make([]uint64, len(d.detail.Targets))
	for _, source := range d.sources {
		// The time since the last commit costs nothing to keep, and an archive may resume anywhere in it.
		since := min(source.HistoryStart(), source.LastTimestamp(), d.Clock.Now())
		d.copies = append(d.copies, source.NewCopy(d.detail.At, next, since))
	}
	return nil
}

// rounds copies the new changes of all sources, and returns their number.
func (d *reshape) rounds(ctx context.Context, adopt func(context.Context, storage.CopyStep) error) (uint64, error) {
	changes := uint64(0)
	for _, c := range d.copies {
		if !d.leads(d.detail.Sources[0].ID) {
			return 0, fmt.Errorf("not ready: another node leads tablet %d", d.detail.Sources[0].ID)
		}
		round, err := c.Round(ctx, func(step storage.CopyStep) error { return adopt(ctx, step) })
		if err != nil {
			return 0, err
		}
		changes += round.Rows + round.Marks
	}
	return changes, nil
}

// adopt proposes one step of a copy to its target.
func (d *reshape) adopt(ctx context.Context, step storage.CopyStep) error {
	target := d.detail.Targets[step.Target].ID
	command := step.Adopt
	command.Txn = fmt.Sprintf("adopt-%d-%d-%d", d.job.ID, d.job.Epoch, d.adopts)
	d.adopts++
	if step.Target > 0 { // Only the first target keeps the row counts, because a retried write sums those of all tablets.
		uncount := func(r *storage.Result) { r.Inserted, r.Replaced, r.Ignored, r.Deleted = 0, 0, 0, 0 }
		command.Finished, command.Records = slices.Clone(command.Finished), slices.Clone(command.Records)
		for i := range command.Finished {
			uncount(&command.Finished[i].Result)
		}
		for i := range command.Records {
			uncount(&command.Records[i].Result)
		}
	}
	if step.Segment != nil {
		// Abort the job before a disk fills up, because a replica that cannot write stops.
		if err := d.Store.CheckSpaceFor(reshapeSpace); err != nil {
			return err
		}
		if err := checkRoom(d.Meta.Local(), &d.detail.Targets[step.Target], 0); err != nil {
			return err
		}
		parts := step.Segment.Parts()
		if len(parts) == 1 {
			command.Inline = parts[0]
		} else {
			command.Segments = 1
			if err := d.stage(ctx, target, command.Txn, parts); err != nil {
				return err
			}
		}
	}
	return d.propose(ctx, target, command, storage.Committed)
}

// copyBackupMarks gives each target the marks of the sources, which are sealed and so get no more.
func (d *reshape) copyBackupMarks(ctx context.Context) error {
	var command storage.AddMarks
	for _, source := range d.sources {
		command.Marks = append(command.Marks, source.BackupMarks()...)
	}
	if len(command.Marks) == 0 { // The command's gate may be closed.
		return nil
	}
	errs := make([]error, len(d.detail.Targets))
	var group sync.WaitGroup
	for i := range d.detail.Targets {
		group.Go(func() { errs[i] = d.propose(ctx, d.detail.Targets[i].ID, command, storage.Committed) })
	}
	group.Wait()
	return errors.Join(errs...)
}

// stage proposes the parts of a segment, which may arrive in any order.
func (d *reshape) stage(ctx context.Context, target catalog.TabletID, txn string, parts [][]byte) error {
	errs := make([]error, len(parts))
	var group sync.WaitGroup
	for i, part := range parts {
		group.Go(func() {
			errs[i] = d.propose(ctx, target, storage.Stage{Txn: txn, Part: uint32(i), Parts: uint32(len(parts)), Data: part}, storage.Staged)
		})
	}
	group.Wait()
	return errors.Join(errs...)
}

func (d *reshape) propose(ctx context.Context, target catalog.TabletID, command storage.Command, want storage.Outcome) error {
	ctx, cancel := context.WithTimeout(ctx, reshapeTimeout)
	defer cancel()
	result, err := d.Host.Propose(ctx, target, command)
	switch {
	case err != nil:
		return err
	case result.Err != nil:
		return fmt.Errorf("tablet %d: %w", target, result.Err)
	case result.Outcome != want:
		return fmt.Errorf("tablet %d answers %s, not %s", target, result.Outcome, want)
	}
	return nil
}

// advance records a phase and what the job waits for.
func (d *reshape) advance(ctx context.Context, phase, note string) error {
	if d.job.Phase == phase && d.job.Note == note {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, reshapeTimeout)
	defer cancel()
	reply, err := d.Meta.Submit(ctx, metastore.AdvanceJob{
		RequestID: uuid.NewString(), ID: d.job.ID, Epoch: d.job.Epoch, From: d.job.Phase, To: phase, Note: note, AtUnixMS: walltime.Now().UnixMilli(),
	})
	if err != nil {
		return fmt.Errorf("recording phase %s: %w", phase, err)
	}
	d.job = *reply.Job
	return nil
}

// waitsFor returns a note that names a long-running transaction on the sources, or "" if there is none. Such a
// transaction is unlikely to end within drainTimeout, so a seal would block writers in vain.
func (d *reshape) waitsFor() string {
	now, seen, old := time.Now(), map[string]time.Time{}, ""
	look := func(txn string) {
		first, known := d.firstSeen[txn]
		if !known {
			first = now
		}
		seen[txn] = first
		if now.Sub(first) >= longTransaction {
			old = txn
		}
	}
	for i, tablet := range d.sources {
		if mover := d.LockMover(); mover != nil {
			for _, txn := range mover.Immovable(d.detail.Sources[i].ID) {
				look(txn)
			}
		}
		for _, t := range tablet.Staged() {
			look(t.Txn)
		}
		for _, t := range tablet.InDoubt() {
			look(t.Txn)
		}
	}
	d.firstSeen = seen
	if old != "" {
		return fmt.Sprintf("waits for transaction %s to end", old)
	}
	return ""
}
