package worker

import (
	"slices"
	"sync"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto"
	"skein/internal/proto/lockmode"
	"skein/internal/types/rowid"
	"skein/storage"
	"skein/worker/internal/locktable"
)

// intentKeys are the keys of an intent, which its write compares with the locks of others.
type intentKeys interface {
	locktable.WrittenKeys
	// conflict returns a Transient request that waits for a lock in the way of the write, or nil.
	conflict() (*locktable.Request, error)
}

// intentSite is one write on one tablet.
type intentSite struct {
	service    *writeService
	tablet     transactionalTablet
	id         catalog.TabletID
	txn, owner string
}

// intentSite reports false if the worker has no replica that serves transactions. Their locks are then elsewhere.
func (s *writeService) intentSite(id catalog.TabletID, txn string) (_ intentSite, hasLocks bool) {
	tablet, err := s.transactionalTablet(id)
	return intentSite{service: s, tablet: tablet, id: id, txn: txn, owner: flightproto.ParentTransaction(txn)}, err == nil
}

func (at intentSite) publish(keys intentKeys, phase locktable.Phase) {
	at.service.locks.SetIntent(locktable.Intent{Txn: at.txn, Owner: at.owner, Tablet: at.id, Keys: keys, Phase: phase})
}

// claim makes the write's intent Committing, and returns nil. If a lock is in its way, claim leaves the intent Waiting, and
// returns a request that waits for that lock.
func (at intentSite) claim(keys intentKeys) (*locktable.Request, error) {
	earlier, published := at.service.locks.Intent(at.id, at.txn)
	at.publish(keys, locktable.Committing)
	if published && earlier.Phase == locktable.Committing { // The request is repeated. Holders since then wait for the write.
		return nil, nil
	}
	wait, err := keys.conflict()
	if wait != nil || err != nil {
		at.publish(keys, locktable.Waiting)
	}
	return wait, err
}

// transient returns a request of the write that names nothing yet.
func (at intentSite) transient() *locktable.Request {
	return &locktable.Request{Owner: at.owner, Tablet: at.id, Transient: true}
}

// rowModeOf returns the mode in which a write waits for the rows that have its keys.
func rowModeOf(replaces bool) lockmode.Mode {
	if replaces {
		return lockmode.Change
	}
	return lockmode.Check
}

// mayBlock reports whether others hold locks of a kind that a write waits for.
func mayBlock(others locktable.Others, rows lockmode.Mode) bool {
	return rows.Conflicts(others.Rows) || others.Keys || len(others.Staged) > 0
}

// listedKeys are the keys of rows that the worker has in memory.
type listedKeys struct {
	intentSite
	keys     [][]byte
	replaces bool

	index sync.Once
	set   map[string]struct{} // of keys; built by the first search
}

// listKeys returns the primary keys of some dense batches of a table.
func (at intentSite) listKeys(table *catalog.Table, replaces bool, batches ...*columnar.Batch) (_ *listedKeys, err error) {
	listed := &listedKeys{intentSite: at, replaces: replaces}
	columns := make([]*columnar.Vector, len(table.PrimaryKey))
	for _, batch := range batches {
		for i, ordinal := range table.PrimaryKey {
			columns[i], err = batch.Cols[ordinal].Flatten()
			if err != nil {
				return nil, err
			}
		}
		encoded := catalog.EncodeKeys(columns, batch.Len)
		listed.keys = slices.Grow(listed.keys, batch.Len)
		for row := range batch.Len {
			listed.keys = append(listed.keys, encoded.Key(row))
		}
	}
	return listed, nil
}

// HasAny implements locktable.WrittenKeys.
func (l *listedKeys) HasAny(keys [][]byte) (bool, error) {
	l.index.Do(func() {
		l.set = make(map[string]struct{}, len(l.keys))
		for _, key := range l.keys {
			l.set[string(key)] = struct{}{}
		}
	})
	return slices.ContainsFunc(keys, func(key []byte) bool { _, has := l.set[string(key)]; return has }), nil
}

// SharesKeyWith implements locktable.WrittenKeys.
func (l *listedKeys) SharesKeyWith(txn string) (bool, error) {
	found, err := l.tablet.FindStagedKeys(txn, l.keys)
	return len(found) > 0, err
}

// ReplacedAmong implements locktable.WrittenKeys.
func (l *listedKeys) ReplacedAmong(rows *rowid.Set) (replaced *rowid.Set, keys [][]byte, _ error) {
	replaced = new(rowid.Set)
	if !l.replaces {
		return replaced, nil, nil
	}
	err := l.tablet.FindKeys(0, &storage.Uncommitted{}, l.keys, func(key []byte, row uint64) bool {
		if rows.Contains(row) {
			replaced.Add(row)
			keys = append(keys, key)
		}
		return true
	})
	return replaced, keys, err
}

func (l *listedKeys) conflict() (*locktable.Request, error) {
	wanted, err := l.request()
	if wanted == nil {
		return nil, err
	}
	return l.blocked(wanted)
}

// request returns a Transient request for the keys, and for the rows that have them now. It returns nil if no other owner
// holds a lock that could block it.
func (l *listedKeys) request() (*locktable.Request, error) {
	wanted, others := l.transient(), l.service.locks.HeldByOthers(l.id, l.owner)
	wanted.Keys, wanted.Mode = l.keys, rowModeOf(l.replaces)
	if !mayBlock(others, wanted.Mode) {
		return nil, nil
	}
	if l.replaces && others.Keys {
		wanted.Keys = slices.Concat(l.keys, reservations(l.keys))
	}
	if !wanted.Mode.Conflicts(others.Rows) {
		return wanted, nil
	}
	err := l.tablet.FindKeys(0, &storage.Uncommitted{}, l.keys, func(_ []byte, row uint64) bool { wanted.Rows.Add(row); return true })
	if err != nil {
		return nil, err
	}
	return wanted, nil
}

// blocked returns the request to wait for if a lock or a staged key conflicts with wanted, or nil. A key that the
// write's transaction has locked is no conflict, because an owner that has staged it waits for that lock.
func (l *listedKeys) blocked(wanted *locktable.Request) (*locktable.Request, error) {
	unlocked := l.transient()
	unlocked.Keys = l.service.locks.MissingKeys(wanted)
	if staged, err := l.service.stagedConflict(l.tablet, unlocked); staged != nil || err != nil {
		return staged, err
	}
	if l.service.locks.Try(wanted) {
		return nil, nil
	}
	return wanted, nil
}

// stagedKeys are the keys of a write's staged rows. There may be more than fit in memory, so a search starts from the
// locks.
type stagedKeys struct{ intentSite }

// HasAny implements locktable.WrittenKeys.
func (s stagedKeys) HasAny(keys [][]byte) (bool, error) {
	found, err := s.tablet.FindStagedKeys(s.txn, keys)
	return len(found) > 0, err
}

// SharesKeyWith implements locktable.WrittenKeys.
func (s stagedKeys) SharesKeyWith(txn string) (bool, error) {
	return shareStagedKey(s.tablet, txn, s.txn)
}

// ReplacedAmong implements locktable.WrittenKeys.
func (s stagedKeys) ReplacedAmong(rows *rowid.Set) (replaced *rowid.Set, keys [][]byte, _ error) {
	replaced, err := s.tablet.ReplacedAmong(s.txn, rows)
	return replaced, nil, err
}

func (s stagedKeys) conflict() (_ *locktable.Request, err error) {
	locks := s.service.locks
	wait, others := s.transient(), locks.HeldByOthers(s.id, s.owner)
	if others.Keys {
		wait.Keys, err = s.tablet.FindStagedKeys(s.txn, locks.KeysOfOthers(s.id, s.owner))
		if err != nil {
			return nil, err
		}
	}
	if others.Rows != 0 {
		replaced, err := s.tablet.ReplacedAmong(s.txn, locks.RowsOfOthers(s.id, s.owner))
		if err != nil {
			return nil, err
		}
		wait.Rows.Or(replaced)
	}
	if len(wait.Keys) > 0 || !wait.Rows.IsEmpty() {
		return wait, nil
	}
	return s.service.findStager(s.tablet, wait, others.Staged, s.SharesKeyWith)
}
