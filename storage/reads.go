package storage

import (
	"bytes"

	"github.com/dgraph-io/badger/v4"
)

// reads reads the database in one transaction, which Badger's bookkeeping makes worth
// sharing, and finds a key once where it is read several times in a row, as the parts
// are that hold several columns. It begins with the first read. One goroutine uses it
// and ends it.
type reads struct {
	store *Store
	txn   *badger.Txn
	last  [4]*badger.Item
	next  int // of last, to be replaced
}

// read is a keyReader.
func (r *reads) read(key []byte, read func([]byte) error) error {
	if r.store.closed.Load() {
		return ErrClosed
	}
	if r.txn == nil {
		r.txn = r.store.db.NewTransaction(false)
	}
	item, err := r.find(key)
	if err != nil {
		return err
	}
	return itemValue(item, false, read)
}

func (r *reads) find(key []byte) (*badger.Item, error) {
	for _, item := range r.last {
		if item != nil && bytes.Equal(item.Key(), key) {
			return item, nil
		}
	}
	item, err := r.txn.Get(key)
	if err != nil {
		return nil, err
	}
	r.last[r.next] = item
	r.next = (r.next + 1) % len(r.last)
	return item, nil
}

// end ends the transaction.
func (r *reads) end() {
	if r.txn != nil {
		r.txn.Discard()
	}
}
