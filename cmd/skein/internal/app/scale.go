package app

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"slices"
	"time"

	"github.com/google/uuid"

	"skein/consensus"
	"skein/internal/cli/config"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/sqlstate"
)

const (
	scalePause = 500 * time.Millisecond
	// growthTimeout is how long a scaling that removes no worker waits for the cluster.
	growthTimeout = 10 * time.Second
)

// Scaling describes a change of the number of workers in a set.
type Scaling struct {
	Workers int
	From    int      // the previous number of workers, 0 if unknown
	Seeds   []string // Flight addresses
	Timeout time.Duration
	Out     io.Writer // for the progress
	// IfDeployed says that an unknown From may mean that the set does not exist yet.
	IfDeployed bool
}

// skip ends the scaling of a set that does not exist yet. Its workers get their number from their settings.
func (s *Scaling) skip(why error) error {
	_, err := fmt.Fprintf(s.Out, "no cluster is deployed yet, so there is nothing to scale (%v)\n", why)
	return err
}

// Scale records the size of a set, and drains and removes the workers beyond it.
func Scale(ctx context.Context, tools config.NodeTools, s Scaling, logger *slog.Logger) error {
	a, err := newAsker(tools.NodeTLS, 0, tools.ClusterSecret, logger)
	mayBeNew := s.IfDeployed && s.From == 0
	if mayBeNew && errors.Is(err, fs.ErrNotExist) { // The deployment has yet to create the certificates.
		return s.skip(err)
	} else if err != nil {
		return err
	}
	s.Seeds = slices.Clone(s.Seeds)
	run := &scaler{Scaling: s, metaClient: a}
	grows := s.From > 0 && s.Workers >= s.From
	for began, told := time.Now(), ""; ; {
		err := run.step(ctx)
		switch waits := errors.As(err, new(waiting)) || unanswered(err); {
		case err == nil:
			_, err = fmt.Fprintf(s.Out, "the cluster is ready for %d workers\n", s.Workers)
			return err
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case mayBeNew && !run.answered && unanswered(err) && time.Since(began) > min(growthTimeout, s.Timeout):
			return s.skip(err)
		case grows && !run.recorded && !run.removes && (!waits || time.Since(began) > min(growthTimeout, s.Timeout)):
			// The change of the deployment may be what repairs the cluster.
			logger.Warn("the new size was not recorded; if workers are not admitted, run this command again", "error", err)
			return nil
		case !waits:
			return err
		case time.Since(began) > s.Timeout:
			return fmt.Errorf("not done after %v; run this command again to continue, or with the former number to undo the drain: %w", s.Timeout, err)
		case err.Error() != told:
			told = err.Error()
			if _, err := fmt.Fprintln(s.Out, told); err != nil {
				return err
			}
		}
		if err := sleep(ctx, scalePause); err != nil {
			return err
		}
	}
}

// scaler runs the steps of a Scaling. Each step is derived from the metadata alone.
type scaler struct {
	Scaling
	metaClient *metaClient
	answered   bool // A worker has answered.
	recorded   bool // The cluster has recorded the new size.
	removes    bool // The set had workers beyond that size.
}

// step returns nil when the workers beyond the size may be stopped.
func (s *scaler) step(ctx context.Context) error {
	meta := &metastore.MetaSnapshot{}
	if err := s.metaClient.askAny(ctx, s.Seeds, metastore.CallSnapshot, metastore.SnapshotRequest{}, meta); err != nil {
		return err
	}
	s.answered = true
	if err := consensus.CheckSetGate(meta.Compatibility); err != nil {
		return err
	}
	if at := slices.IndexFunc(meta.InUse(), func(n metastore.NodeInfo) bool { return n.Slot == 0 }); at >= 0 {
		return fmt.Errorf("node %d has no ordinal; start it with one, or drain and remove it", meta.InUse()[at].ID)
	}
	if s.recorded && meta.SetSize != s.Workers {
		return fmt.Errorf("another command has scaled the cluster to %d workers meanwhile", meta.SetSize)
	}
	leaving := slices.DeleteFunc(meta.InUse(), func(n metastore.NodeInfo) bool { return n.Slot <= s.Workers })
	s.removes = s.removes || len(leaving) > 0
	if meta.SetSize != s.Workers || slices.ContainsFunc(leaving, func(n metastore.NodeInfo) bool { return n.State != metastore.NodeDraining }) {
		if err := s.command(ctx, membership.CmdScaleSet, metastore.ScaleSet{RequestID: uuid.NewString(), Workers: s.Workers}); err != nil {
			return err
		}
		s.recorded = true
		return s.step(ctx)
	}
	s.recorded = true
	for _, n := range meta.Nodes {
		if n.State == metastore.NodeRemoved && n.Voter && n.Slot > s.Workers {
			return waitFor("node %d (ordinal %d) is removed, and its vote in the meta group is moving", n.ID, n.Slot-1)
		}
	}
	if err := consensus.CheckVoters(meta); err != nil && s.removes {
		return waiting{err}
	}
	if len(leaving) == 0 {
		return nil
	}
	return s.remove(ctx, meta, leaving[len(leaving)-1])
}

// remove removes a draining node once it holds nothing.
func (s *scaler) remove(ctx context.Context, meta *metastore.MetaSnapshot, n metastore.NodeInfo) error {
	if held := meta.Holds(n.ID); held > 0 {
		return waitFor("node %d (ordinal %d) is draining; replicas left: %d", n.ID, n.Slot-1, held)
	}
	for _, other := range meta.InUse() {
		if !n.Voter || !other.Voter || other.ID == n.ID || other.Slot > s.Workers {
			continue
		}
		// A removed node stops, whether or not the meta group can do without its vote.
		if s.metaClient.ask(ctx, other.FlightAddress, metastore.CallVersion, metastore.SnapshotRequest{}, &metastore.WatchReply{}) != nil {
			return waitFor("node %d (ordinal %d) keeps its vote in the meta group until node %d answers", n.ID, n.Slot-1, other.ID)
		}
	}
	err := s.command(ctx, membership.CmdSetNodeState, metastore.SetNodeState{RequestID: uuid.NewString(), Node: n.ID, State: metastore.NodeRemoved})
	if sqlstate.CodeOf(err) == sqlstate.ObjectInUse { // A replica move to or from the node is still running.
		return waiting{err}
	}
	if err != nil {
		return err
	}
	return waitFor("node %d (ordinal %d) is removed", n.ID, n.Slot-1)
}

func (s *scaler) command(ctx context.Context, name string, request any) error {
	var reply metastore.TableReply
	if err := s.metaClient.askAny(ctx, s.Seeds, name, request, &reply); err != nil {
		return err
	}
	for _, notice := range reply.Ended.All() {
		if _, err := fmt.Fprintln(s.Out, notice); err != nil {
			return err
		}
	}
	return nil
}
