package coordinator

import (
	"fmt"
	"slices"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/planner"
	"skein/sqlstate"
)

// placement assigns the fragments of a plan to workers, as of one metadata snapshot.
type placement struct {
	snap    *cluster.Snapshot
	address []string          // per fragment: the worker's address, "" on the coordinator
	starts  map[string]*start // by worker
	workers []string          // the keys of starts
	sole    []soleExchange    // their tickets can carry the start requests
}

// start is one worker's part of a plan.
type start struct {
	fragments []*pb.Fragment
	exchanges []*pb.Exchange
	// program and digest are set instead if the worker caches the plan.
	program []byte
	digest  flightproto.Digest
	cached  atomic.Bool // the worker has the program in its cache
}

// place assigns fragments to live replicas. It reuses the last placement if nothing has changed.
func (t *Template) place(w *cluster.Workers, snap *cluster.Snapshot) (*placement, error) {
	last := t.placed.Load()
	if last != nil && last.snap == snap && !last.anyDown(w) {
		return last, nil
	}
	p := &placement{snap: snap, address: make([]string, len(t.plan.Fragments))}
	for i, f := range t.plan.Fragments {
		var err error
		p.address[i], err = w.PlaceFragment(snap, f)
		if err != nil {
			return nil, err
		}
	}
	if last != nil && slices.Equal(p.address, last.address) && last.snap.Version() == snap.Version() {
		p.starts, p.workers, p.sole = last.starts, last.workers, last.sole
	} else if err := t.prepare(p); err != nil {
		return nil, err
	}
	t.placed.Store(p)
	return p, nil
}

func (p *placement) anyDown(w *cluster.Workers) bool {
	for addr := range p.starts {
		if w.IsDown(addr) {
			return true
		}
	}
	return false
}

// prepare groups fragments and the exchanges that touch them by worker.
func (t *Template) prepare(p *placement) error {
	p.starts = make(map[string]*start)
	sizes := map[string]int{}
	for i, f := range t.plan.Fragments {
		addr := p.address[i]
		if addr == "" {
			continue
		}
		if p.starts[addr] == nil {
			p.starts[addr] = &start{}
			p.workers = append(p.workers, addr)
		}
		fragment, err := flightproto.EncodeFragment(f, p.snap.Generation(f.Assignment.Tablet))
		if err != nil {
			return fmt.Errorf("encoding fragment %d: %w", f.ID, err)
		}
		// Fragments share their constants, such as a list of all relations. Their encoding would copy each use.
		sizes[addr] += proto.Size(fragment)
		if sizes[addr] > flightproto.MaxPlanBytes {
			return sqlstate.New(sqlstate.ProgramLimitExceeded, "the plan for one worker takes more than %d MiB", flightproto.MaxPlanBytes>>20).
				WithHint("Use fewer large constants, or fewer catalog functions on the columns of stored tables.")
		}
		p.starts[addr].fragments = append(p.starts[addr].fragments, fragment)
	}
	for _, x := range t.plan.Exchanges {
		if err := p.addExchange(x, t.plan.Fragments[x.Producer]); err != nil {
			return err
		}
	}
	p.sole = t.soleExchanges(p)
	if !t.cached {
		return nil
	}
	for _, s := range p.starts {
		var err error
		s.program, s.digest, err = flightproto.EncodeProgram(&pb.Program{Fragments: s.fragments, Exchanges: s.exchanges})
		if err != nil {
			return err
		}
		s.fragments, s.exchanges = nil, nil
	}
	return nil
}

func (p *placement) addExchange(x *planner.Exchange, producer *planner.Fragment) error {
	from, to := p.address[x.Producer], p.address[x.Consumer]
	message, err := flightproto.EncodeExchange(x, from)
	if err != nil {
		return fmt.Errorf("encoding exchange %d: %w", x.ID, err)
	}
	message.ProducerGeneration = p.snap.Generation(producer.Assignment.Tablet)
	if from != "" {
		p.starts[from].exchanges = append(p.starts[from].exchanges, message)
	}
	if to != "" && to != from {
		if from == "" {
			return sqlstate.New(sqlstate.InternalError, "exchange %d would pull from the coordinator", x.ID)
		}
		p.starts[to].exchanges = append(p.starts[to].exchanges, message)
	}
	return nil
}

// RedundancyAt implements flightproto.Placement.
func (r *run) RedundancyAt(address string) flightproto.Redundancy {
	var replicas []int
	for i, f := range r.plan.Fragments {
		for _, id := range f.Tablets() {
			if tablet, ok := r.snap.TabletByID(id); ok && r.placed.address[i] == address {
				replicas = append(replicas, len(tablet.Replicas))
			}
		}
	}
	switch {
	case len(replicas) == 0:
	case slices.Min(replicas) >= 3:
		return flightproto.Redundant
	case slices.Max(replicas) == 1:
		return flightproto.Unreplicated
	}
	return flightproto.Undetermined
}
