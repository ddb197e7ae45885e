package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftio"

	"skein/catalog"
	"skein/consensus/internal/datadir"
	"skein/consensus/internal/generation"
	"skein/internal/base/compat"
	"skein/internal/metastore"
)

// Options say what to recover.
type Options struct {
	Dirs []string         // the data directories of the surviving workers, which must be stopped
	Lost []catalog.NodeID // workers that are permanently lost
	// Meta and Tablets select groups. Without either, all that have lost their majority are selected.
	Meta    bool
	Tablets []catalog.TabletID
	// ReplaceLostTablets permits an empty tablet in place of one without a surviving replica.
	ReplaceLostTablets bool
	// SkipProbe omits the check that nothing listens at the Raft addresses of the lost workers.
	SkipProbe bool
	// Confirm executes the plan. Without it, nothing changes.
	Confirm bool
}

// RaftConfig returns dragonboat's configuration for a node's logs in a directory.
type RaftConfig func(id datadir.Identity, dir string) config.NodeHostConfig

// survivors are ordered by node.
type survivors []*survivor

func (all survivors) find(node catalog.NodeID) *survivor {
	if at := slices.IndexFunc(all, func(s *survivor) bool { return s.id.Node == node }); at >= 0 {
		return all[at]
	}
	return nil
}

// Run writes the plan to out and, if confirmed, executes it. It checks ctx before each write. After any interruption,
// another run completes the recovery. The error wraps datadir.ErrDirectoryInUse if a worker is running.
func Run(ctx context.Context, o Options, configure RaftConfig, out io.Writer) (err error) {
	if len(o.Dirs) == 0 || len(o.Lost) == 0 {
		return errors.New("give the data directories of the surviving workers, and the ids of the lost ones with --lost")
	}
	var all survivors
	for _, dir := range o.Dirs {
		s := &survivor{dir: dir}
		s.id, err = datadir.ReadIdentity(dir)
		if errors.Is(err, compat.ErrMismatch) {
			return err
		} else if err != nil {
			return fmt.Errorf("%w; give the data directory of a worker, and separate the ids of --lost by commas", err)
		}
		if other := all.find(s.id.Node); other != nil {
			return fmt.Errorf("%s and %s both belong to node %d; give one directory for each worker", other.dir, dir, s.id.Node)
		}
		if all = append(all, s); s.id.Cluster != all[0].id.Cluster || s.id.ClusterID != all[0].id.ClusterID {
			return fmt.Errorf("%s and %s belong to different clusters", all[0].dir, dir)
		}
		var lock *datadir.Lock
		if o.Confirm {
			lock, err = datadir.Acquire(dir, "skein admin recover")
		} else {
			lock, err = datadir.Share(dir)
		}
		if err != nil {
			return fmt.Errorf("%w; stop that process first", err)
		}
		defer func() { err = errors.Join(err, lock.Release()) }()
		s.journal, err = readJournal(dir)
		if err != nil {
			return err
		}
	}
	slices.SortFunc(all, func(a, b *survivor) int { return cmp.Compare(a.id.Node, b.id.Node) })
	r := &run{Options: o, survivors: all, configure: configure, out: out}
	if resumed, err := r.resume(ctx); resumed || err != nil {
		return err
	}
	return r.start(ctx)
}

// run is one execution of the command, with the directories locked. A recovery has three phases:
//
//  1. Write the work into each journal, which keeps the worker from starting.
//  2. Extend the logs.
//  3. Mark each journal as finished.
//
// Each phase visits the directories in node order. So if only some journals are unfinished, the first node's journal
// shows whether phase 1 or phase 3 was interrupted (see resume).
type run struct {
	Options
	survivors survivors
	configure RaftConfig
	out       io.Writer
}

func (r *run) printf(format string, args ...any) error {
	_, err := fmt.Fprintf(r.out, format+"\n", args...)
	return err
}

const nextSteps = "Start the surviving workers, and check the data before clients return. Then join new workers, and the tables regain their replicas."

func (r *run) start(ctx context.Context) error {
	for _, s := range r.survivors {
		if err := errors.Join(s.read(ctx, r.configure), ctx.Err()); err != nil {
			return err
		}
	}
	p, err := newPlan(r.survivors, r.Lost)
	if err != nil {
		return err
	}
	for _, s := range r.survivors {
		if err := s.checkSalvaged(p); err != nil {
			return err
		}
	}
	if err = p.choose(r.Meta, r.Tablets); errors.Is(err, errNothing) && len(p.pending) > 0 {
		return r.printf("The recovery is complete already. %s", nextSteps)
	} else if err != nil {
		return err
	}
	if err := r.printf("%s", p.report()); err != nil {
		return err
	}
	if p.metadata.Sweep.InUse() {
		if err := r.printf("The sweep of the bucket will be suspended. When you have checked the data, CALL skein.resume_sweep()."); err != nil {
			return err
		}
	}
	if err := cmp.Or(p.checkRecoverable(), r.probe(ctx, p.metadata), r.warnOfAbsent(ctx, p)); err != nil {
		return err
	}
	w, err := p.work()
	if err != nil {
		return err
	}
	if !r.Confirm {
		return r.printf("Nothing was changed. Copy the directories, then repeat the command with --confirm.")
	}
	if at := slices.IndexFunc(p.tablets, func(g *group) bool { return g.selected && g.empty() }); at >= 0 && !r.ReplaceLostTablets {
		return fmt.Errorf("%s has no surviving replica, and nothing was changed; add --replace-lost-tablets to go on without the rows of such tablets, "+
			"or select other groups with --meta and --tablet", p.tablets[at])
	}
	// Convert the logs first. If that fails, no journal may exist yet, because it would keep its worker from starting.
	for _, s := range r.survivors {
		if err := prepare(r.configure(s.id, s.raftDir())); err != nil {
			return err
		}
	}
	for _, s := range r.survivors {
		s.journal = Journal{Commands: p.pending, Unfinished: w}
		if err := save(ctx, s); err != nil {
			return err
		}
	}
	return r.complete(ctx, w, w.Extensions)
}

// probe fails if a worker that is listed as lost seems to be running.
func (r *run) probe(ctx context.Context, metadata *metastore.MetaSnapshot) error {
	for _, id := range r.Lost {
		if n, ok := metadata.Node(id); !r.SkipProbe && ok && n.State != metastore.NodeRemoved && listens(ctx, n.RaftAddress) {
			return fmt.Errorf("node %d may not be lost: a process listens at its Raft address %s; "+
				"correct --lost, stop that process, or add --skip-probe if it is not that worker", id, n.RaftAddress)
		}
	}
	return nil
}

// warnOfAbsent warns of the workers that the plan relies on but that are not running.
func (r *run) warnOfAbsent(ctx context.Context, p *plan) error {
	absent := slices.DeleteFunc(slices.Clone(p.meta.missing), func(id catalog.NodeID) bool {
		n, ok := p.metadata.Node(id)
		return r.SkipProbe || !ok || listens(ctx, n.RaftAddress)
	})
	if len(absent) == 0 {
		return nil
	}
	return r.printf("WARNING: nothing listens at the Raft address of %s. The cluster may stay down until it runs again.", nodeList(absent))
}

func listens(ctx context.Context, address string) bool {
	conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", address)
	if err == nil {
		_ = conn.Close() // Nothing was sent.
	}
	return err == nil
}

// resume completes an interrupted recovery. It returns false if there is none, or if the
// interruption came in phase 1: no log has changed then, and a new plan replaces the old one.
func (r *run) resume(ctx context.Context) (bool, error) {
	at := slices.IndexFunc(r.survivors, func(s *survivor) bool { return s.journal.Unfinished != nil })
	if at < 0 {
		return false, nil
	}
	w, journaled := r.survivors[at].journal.Unfinished, 0
	for _, node := range w.Nodes {
		s := r.survivors.find(node)
		if s == nil {
			return false, fmt.Errorf("an interrupted recovery involves %s; give the directories of all of them", nodeList(w.Nodes))
		}
		if s.unfinished(w) {
			journaled++
		}
	}
	extensions := w.Extensions
	if journaled < len(w.Nodes) {
		if r.survivors.find(w.Nodes[0]).unfinished(w) {
			return false, nil
		}
		extensions = nil // phase 3 has begun
	}
	if err := r.printf("A confirmed recovery from the loss of %s was interrupted. Its plan still applies.", nodeList(w.Commands[0].Lost)); err != nil {
		return true, err
	}
	if !r.Confirm {
		return true, r.printf("Nothing was changed. Repeat the command with --confirm to complete it.")
	}
	return true, r.complete(ctx, w, extensions)
}

func (s *survivor) unfinished(w *work) bool {
	return s.journal.Unfinished != nil && s.journal.Unfinished.id() == w.id()
}

// complete runs phases 2 and 3.
func (r *run) complete(ctx context.Context, w *work, extensions []extension) error {
	for _, s := range r.survivors {
		own := slices.DeleteFunc(slices.Clone(extensions), func(x extension) bool { return x.Node != s.id.Node })
		if len(own) == 0 {
			continue
		}
		cfg := r.configure(s.id, s.raftDir())
		err := WithLogs(cfg, func(db raftio.ILogDB) error {
			for _, x := range own {
				if err := ctx.Err(); err != nil {
					return err
				}
				if err := x.write(db, cfg.Expert.Engine.ExecShards); err != nil {
					return fmt.Errorf("group %d: %w", x.Group, err)
				}
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("changing the Raft logs in %s: %w; remove the cause and run the command again", s.raftDir(), err)
		}
	}
	// A survivor may have been restored from an old snapshot. The operator has accepted that loss, so the others must
	// accept it too.
	var generations []generation.File
	for _, s := range r.survivors {
		generations = append(generations, generation.In(s.dir))
	}
	if err := generation.Reconcile(generations); err != nil {
		return fmt.Errorf("%w; remove the cause and run the command again", err)
	}
	for _, s := range r.survivors {
		if s.unfinished(w) {
			s.journal = Journal{Commands: slices.Concat(s.journal.Commands, w.Commands)}
			if err := save(ctx, s); err != nil {
				return err
			}
		}
	}
	return r.printf("The recovery is complete. %s", nextSteps)
}

func save(ctx context.Context, s *survivor) error {
	err := ctx.Err()
	if err == nil {
		err = writeJournal(s.dir, s.journal)
	}
	if err != nil {
		return fmt.Errorf("writing the recovery journal in %s: %w; remove the cause and run the command again", s.dir, err)
	}
	return nil
}
