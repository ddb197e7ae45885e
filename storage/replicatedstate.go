package storage

import "skein/internal/schema/roworigin"

// replicatedState is the side of a tabletState that is a function of the Raft log alone. It is equal on all replicas that
// have applied the same index, apart from the exceptions below.
//
//   - Once it is loaded, only an applier changes it, for a command of the log. Compaction and indexing may read it.
//   - The result of a command may depend on all of it.
//   - Each change is stored in the batch that stores the applied index. keys.go lists the records. Only rows has no
//     record: loadSegments counts it again.
//   - A Raft snapshot carries all of it.
//
// The committed rows follow from the log too, but each replica arranges them in its own way. They are therefore in
// localState.manifest, which says what a command may learn from them.
//
// The exceptions are details of unfinished transactions and of errors. No decision may depend on them:
//
//   - The log index noted with a staged segment or delete list depends on how many log entries one call of Apply got.
//   - A patch is an update that logs only the changed columns. Each replica builds the new segment from its own segments.
//     The id, the number of rows and the values outside the holes, which are positions without a new row, are equal. The
//     parts, and the rest of the metadata, are not. See package patch.
//   - The text of a stored error may name the table, and replicas learn of a new name at different times.
type replicatedState struct {
	counters     counters
	confinement  confinement
	spans        *spanState              // never nil
	rows         uint64                  // how many rows are committed and not deleted
	txns         map[string]*transaction // the staged and the prepared transactions
	finished     map[string]outcome      // the latest finished transactions
	order        []string                // the keys of finished, oldest first
	evictedStamp uint64                  // the greatest stamp of an outcome that was evicted from finished
	commits      map[string]CommitRecord // the commits that a participant may still ask for
	backupMarks  []roworigin.Mark        // immutable, oldest first
}

// transaction returns the unfinished transaction with an id, and creates it if necessary.
func (rs *replicatedState) transaction(id string) *transaction {
	tx := rs.txns[id]
	if tx == nil {
		tx = newTransaction(id)
		rs.txns[id] = tx
	}
	return tx
}

func (rs *replicatedState) loadStaged(key, value []byte) error {
	id, seq, err := txnAndNumber(key)
	if err != nil {
		return err
	}
	seg, err := decodeStaged(seq, value)
	if err != nil {
		return err
	}
	rs.transaction(id).segments[seq] = seg
	return nil
}

func (rs *replicatedState) loadStagedDelete(key, value []byte) error {
	id, seq, err := txnAndNumber(key)
	if err != nil {
		return err
	}
	list, err := decodeStagedDelete(value)
	if err != nil {
		return err
	}
	rs.transaction(id).deletes[seq] = list
	return nil
}

func (rs *replicatedState) loadEffect(key, value []byte) error {
	id, number, err := txnAndNumber(key)
	if err != nil {
		return err
	}
	return rs.transaction(id).loadEffect(number, value)
}

func (rs *replicatedState) loadPrepared(key, value []byte) error {
	return rs.transaction(string(key[1:])).decode(value)
}
