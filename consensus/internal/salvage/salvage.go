// Package salvage checks the data directory of a stopped node, and makes a damaged one usable again.
//
// A salvage writes a new store and new Raft logs beside the damaged ones, and then exchanges them. It has two ways:
//
//   - If the logs are whole, it keeps them. The next start replays them onto what is left of the store.
//   - Otherwise it takes the latest whole version of the store, and gives each replica an empty log that begins there.
//     The rest of a damaged log is not used, because each group's log would end at another moment.
//
// On a single node, one version of the store is consistent across tablets. Each step of a transaction begins only after the
// step that it depends on was applied, and a prepared tablet gets the outcome from its primary, as after a crash. That does
// not hold while the logs are replayed, nor among followers, which lag independently.
package salvage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"skein/catalog"
	"skein/consensus/internal/datadir"
	"skein/consensus/internal/generation"
	"skein/consensus/internal/logcheck"
	"skein/consensus/internal/recovery"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/machine"
	"skein/sqlstate"
	"skein/storage"
)

// errUnconfirmed discards the new files of a salvage that was only tried.
var errUnconfirmed = errors.New("the salvage is not confirmed")

// Run writes to out what is damaged and what a salvage loses. It changes the directory only if confirm is set. The error
// wraps datadir.ErrDirectoryInUse if the node runs.
func Run(ctx context.Context, dir string, confirm bool, configure recovery.RaftConfig, out io.Writer) (err error) {
	lock, id, err := datadir.Open(dir, datadir.Identity{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Release()) }()
	report, err := check(ctx, dir, configure)
	if err != nil {
		return err
	}
	if len(report.Problems) == 0 {
		return printLines(out, "Nothing is damaged, and nothing was changed.")
	}
	for _, problem := range report.Problems {
		if err := printLines(out, "damaged: "+problem); err != nil {
			return err
		}
	}
	kept, err := datadir.Replace(dir, datadir.KeptSalvaged, func(next string) error {
		s := &salvage{from: dir, into: next, id: id, configure: configure}
		if err := s.write(ctx); err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
		if err := printLines(out, s.losses()...); err != nil || confirm {
			return err
		}
		return errUnconfirmed
	})
	switch {
	case errors.Is(err, errUnconfirmed):
		return printLines(out, "Nothing was changed. To accept this, repeat the command with --confirm.")
	case err != nil:
		return err
	}
	return printLines(out, "The salvage is complete. The former files are in "+kept+". Delete that folder when you have checked the data.")
}

// salvage writes a usable data directory from a damaged one.
type salvage struct {
	from, into string
	id         datadir.Identity
	configure  recovery.RaftConfig

	store    storage.SalvageReport
	metadata *metastore.MetaSnapshot // as of store
	lost     []catalog.TabletID      // that have no rows left

	// logsReset says that the logs were given up. unverified says that they were kept without their sync record, and
	// generationsLost that the node's peers would take it for rolled back.
	logsReset, unverified, generationsLost bool
}

func (s *salvage) newStore() string { return filepath.Join(s.into, "store") }
func (s *salvage) newLogs() string  { return filepath.Join(s.into, "raft") }

func (s *salvage) applied() logcheck.Applied {
	return logcheck.AppliedOf(s.store.GroupApplied[catalog.MetaGroupID], s.store.TabletApplied)
}

func (s *salvage) write(ctx context.Context) error {
	if err := errors.Join(datadir.CopyIdentity(s.from, s.into), recovery.CopyJournal(s.from, s.into)); err != nil {
		return err
	}
	kept, err := s.keepLogs(ctx)
	if err == nil && !kept {
		err = s.resetLogs(ctx)
	}
	if err != nil {
		return err
	}
	if err := s.suspendSweep(); err != nil {
		return err
	}
	if err := storage.MarkLost(s.newStore(), s.lost); err != nil || !s.mustNotVote() {
		return err
	}
	return generation.FenceSalvaged(generation.In(s.into))
}

// suspendSweep keeps the objects of lost rows in the bucket until an operator has decided. A directory that an earlier
// release may open gets no new file.
func (s *salvage) suspendSweep() error {
	if noted, err := datadir.ReadVersion(s.from); err == nil && !noted.Open(compat.ColdRows) && !s.metadata.Sweep.InUse() {
		return nil
	}
	return datadir.MarkSalvaged(s.into)
}

// mustNotVote reports whether the node has peers, and may have forgotten something that it has told them.
func (s *salvage) mustNotVote() bool {
	return s.hasPeers() && (s.logsReset || s.unverified || s.generationsLost)
}

func (s *salvage) hasPeers() bool {
	isPeer := func(n metastore.NodeInfo) bool { return n.ID != s.id.Node }
	return len(datadir.Peers(s.from, s.id)) > 0 || slices.ContainsFunc(s.metadata.InUse(), isPeer)
}

// saveStore writes the new store, and reads its catalog. For a replay, a store of which nothing can be saved is no error.
func (s *salvage) saveStore(ctx context.Context, options storage.SalvageOptions) (err error) {
	state, from := machine.NewState(), filepath.Join(s.from, "store")
	s.store, s.metadata = storage.SalvageReport{}, state.Snapshot()
	if err := os.RemoveAll(s.newStore()); err != nil {
		return err
	}
	report, err := storage.Salvage(ctx, from, s.newStore(), options)
	if options.Replay && sqlstate.CodeOf(err) == sqlstate.DataCorrupted {
		return nil
	}
	s.store = report
	if err != nil || report.GroupApplied[catalog.MetaGroupID] == 0 {
		return err
	}
	if _, err := storage.Summarize(s.newStore(), catalog.MetaGroupID, state.Load); err != nil {
		return err
	}
	s.metadata = state.Snapshot()
	return nil
}
