package backend

import (
	"context"
	"maps"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/gateway/system"
	"skein/internal/metastore"
	"skein/internal/metastore/advisory"
)

// party is a session, or a transaction without one.
type party struct {
	pid         uint32
	transaction string
}

// Waits is the wait-for graph of all gateways, over all kinds of locks. It is not a consistent snapshot.
type Waits struct {
	claims       []*advisory.Claim
	queues       map[advisory.Key]advisory.Queue
	awaited      map[party][]*advisory.Claim
	transactions map[string]txn.Holding
	blockers     map[party][]party // through tables, rows and keys
}

// Waits asks all gateways what their sessions wait for.
func (d *Directory) Waits(ctx context.Context) (*Waits, error) {
	return d.waits(ctx, advisory.List{Contended: true})
}

func (d *Directory) waits(ctx context.Context, which advisory.List) (*Waits, error) {
	all, err := d.survey(ctx, question{Transactions: true})
	var claims []*advisory.Claim
	if err == nil {
		claims, err = d.locks.List(ctx, which)
	}
	if err != nil {
		return nil, err
	}
	claims = slices.DeleteFunc(claims, func(c *advisory.Claim) bool { return c.Task != "" })
	return newWaits(claims, all.Transactions), nil
}

func newWaits(claims []*advisory.Claim, transactions []txn.Holding) *Waits {
	w := &Waits{
		claims: claims, queues: map[advisory.Key]advisory.Queue{}, awaited: map[party][]*advisory.Claim{},
		transactions: map[string]txn.Holding{}, blockers: map[party][]party{},
	}
	for _, c := range claims {
		w.queues[c.Key] = append(w.queues[c.Key], c)
		if !c.Granted {
			w.awaited[party{pid: c.PID}] = append(w.awaited[party{pid: c.PID}], c)
		}
	}
	writers, excluders := map[catalog.TableID][]string{}, map[catalog.TableID][]string{}
	for _, t := range transactions {
		w.transactions[t.ID] = t
		for _, table := range t.Tables {
			writers[table] = append(writers[table], t.ID)
		}
		for _, table := range t.Awaited {
			if t.Exclusive {
				excluders[table] = append(excluders[table], t.ID)
			}
		}
	}
	for _, t := range transactions {
		blockers, ahead := slices.Clone(t.Blockers), excluders
		if t.Exclusive {
			ahead = writers
		}
		for _, table := range t.Awaited { // A wait for a table polls, so the workers may not list it.
			blockers = append(blockers, ahead[table]...)
		}
		for _, id := range blockers {
			if waiter, blocker := w.partyOf(t.ID), w.partyOf(id); waiter != blocker {
				w.blockers[waiter] = append(w.blockers[waiter], blocker)
			}
		}
	}
	return w
}

func (w *Waits) partyOf(transaction string) party {
	if pid := w.transactions[transaction].PID; pid != 0 {
		return party{pid: pid}
	}
	return party{transaction: transaction}
}

// Blocking returns the process ids that a session waits for. 0 stands for a transaction without a session.
func (w *Waits) Blocking(pid uint32) (pids []uint32) {
	for _, c := range w.awaited[party{pid: pid}] {
		for o := range w.queues[c.Key].Blockers(c) {
			pids = append(pids, o.PID)
		}
	}
	for _, p := range w.blockers[party{pid: pid}] {
		pids = append(pids, p.pid)
	}
	slices.Sort(pids)
	return slices.Compact(pids)
}

// Locks lists the held and awaited locks of all gateways. As in PostgreSQL, a wait for a row appears as a wait for
// its holder's transaction.
func (d *Directory) Locks(ctx context.Context) (list []system.Lock, _ error) {
	w, err := d.waits(ctx, advisory.List{})
	if err != nil {
		return nil, err
	}
	for _, c := range w.claims {
		l := system.Lock{Type: system.AdvisoryLock, Key: c.Value, Pair: c.Pair, PID: c.PID, Mode: ModeName(c.Shared), Granted: c.Granted}
		if !c.Granted {
			l.Since = c.Since
		}
		list = append(list, l)
	}
	const write, exclusive = "RowExclusiveLock", "AccessExclusiveLock"
	add := func(t txn.Holding, l system.Lock) {
		l.PID, l.Owner = t.PID, t.ID
		if !l.Granted {
			l.Since = t.Since
		}
		list = append(list, l)
	}
	for _, table := range metastore.TablesWith(d.cfg.Cluster.Current().Meta, metastore.IsLocked) {
		add(w.transactions[table.Lock.Holder], system.Lock{Type: system.RelationLock, Table: table.ID, Mode: exclusive, Granted: true})
	}
	for _, id := range slices.Sorted(maps.Keys(w.transactions)) {
		t, wanted := w.transactions[id], write
		if t.Exclusive {
			wanted = exclusive
		}
		if len(t.Tables) > 0 {
			add(t, system.Lock{Type: system.TransactionLock, Transaction: id, Mode: ModeName(false), Granted: true})
		}
		for _, table := range t.Tables {
			add(t, system.Lock{Type: system.RelationLock, Table: table, Mode: write, Granted: true})
		}
		for _, table := range t.Awaited {
			add(t, system.Lock{Type: system.RelationLock, Table: table, Mode: wanted})
		}
		if len(t.Awaited) == 0 && t.Waits() { // Prefer the row's holder to an earlier waiter.
			at := slices.IndexFunc(t.Blockers, func(id string) bool { return !w.transactions[id].Waits() })
			add(t, system.Lock{Type: system.TransactionLock, Transaction: t.Blockers[max(at, 0)], Mode: ModeName(true)})
		}
	}
	return list, nil
}

// ModeName returns PostgreSQL's name for the mode of a lock on a key or a transaction.
func ModeName(shared bool) string {
	if shared {
		return "ShareLock"
	}
	return "ExclusiveLock"
}
