package consensus

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/consensus/internal/datadir"
	"skein/consensus/internal/generation"
	"skein/consensus/internal/sweep"
	"skein/consensus/internal/transport"
	"skein/internal/base/compat"
	"skein/internal/base/raftapi"
	"skein/internal/metastore"
	"skein/storage"
)

// StartSimulated starts a node for the deterministic simulation, on a model of dragonboat and without a directory. The
// node does not repair or scrub replicas, and does not trim logs. The model must be a raftapi.Machine.
func StartSimulated(ctx context.Context, cfg NodeConfig, id datadir.Identity, open raftapi.Open) (_ *Node, err error) {
	n := &Node{
		cfg: cfg, identity: id, own: cmp.Or(cfg.Self, peersOf(id)[id.Node]), log: cfg.Logger,
		ready: make(chan struct{}), refused: make(chan struct{}),
	}
	n.noted.Store(&compat.Cluster{Active: compat.Version, Required: compat.Version}) // so that it writes no file
	if cfg.Host.Bucket != nil {
		cfg.Store.Bucket = sweep.CheckedUploads(cfg.Host.Bucket, n.checkBucket)
	}
	n.store, err = storage.Open(cfg.Store)
	if err != nil {
		return nil, err
	}
	leaders := newLeaderEvents()
	raft := open(leaders)
	machine := simulatedMachine{raft.(raftapi.Machine), id.Node}
	stored, err := n.storedMetadata()
	if err == nil {
		err = n.admitVolume(ctx, stored, machine, machine.identify)
	}
	if err != nil {
		return nil, errors.Join(err, n.Close(ctx))
	}
	hostConfig := n.hostConfig()
	hostConfig.setDefaults()
	h := newHost(hostConfig, leaders)
	h.identify = machine.identify
	h.transport.Create(config.NodeHostConfig{}, func(raftpb.MessageBatch) {}, nil) // the model elects leaders by itself
	h.useRaft(raft, "")
	n.host = h
	if model, ok := h.raft.(raftapi.Model); ok {
		model.SetRegistry(h.registry)
	}
	reconcile := newReconciler(h, nil)
	n.meta, err = h.StartMeta(ctx, n.founding(), func(*metastore.MetaSnapshot) {
		h.changed.Notify()
		reconcile.changed()
	})
	if err != nil {
		return nil, errors.Join(err, n.Close(ctx))
	}
	reconcile.meta = n.meta
	ctx, n.cancel = context.WithCancel(context.WithoutCancel(ctx))
	machine.listen(n.guard, h.book)
	n.startGossip(ctx)
	h.vitals.started.Store(true)
	n.checks.Store(h.checks)
	n.loops.Go(func() { n.keepClock(ctx) })
	n.loops.Go(func() { n.register(ctx) })
	n.loops.Go(func() { reconcile.run(ctx) })
	n.loops.Go(func() { newMover(h, n.meta).run(ctx) })
	n.loops.Go(func() { n.schedule(ctx) })
	n.loops.Go(func() { n.sweepBucket(ctx) })
	return n, nil
}

// simulatedMachine replaces the generations file and the transport's exchange of hellos.
type simulatedMachine struct {
	raftapi.Machine
	node catalog.NodeID
}

type simulatedHello struct {
	Node catalog.NodeID
	generation.Greeting
}

func (m simulatedMachine) Read() ([]byte, error)   { return m.ReadGenerations(), nil }
func (m simulatedMachine) Write(data []byte) error { return m.WriteGenerations(data) }

func (m simulatedMachine) identify(_ context.Context, address string, tell generation.Greeting) (peer generation.Report, err error) {
	data, err := json.Marshal(simulatedHello{m.node, tell})
	if err == nil {
		data, err = m.Greet(address, data)
	}
	if err == nil {
		err = json.Unmarshal(data, &peer)
	}
	return peer, err
}

func (m simulatedMachine) listen(guard *volumeGuard, book *transport.AddressBook) {
	m.Listen(func(request []byte) []byte {
		var caller simulatedHello
		if json.Unmarshal(request, &caller) != nil {
			return nil
		}
		guard.Greeted(caller.Greeting)
		answer, _ := json.Marshal(generation.Report{Node: m.node, Address: guard.address, Caller: book.Registered(caller.Node), Vector: guard.Vector()}) // never fails
		return answer
	})
}
