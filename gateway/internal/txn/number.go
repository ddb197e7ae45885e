package txn

import "context"

// Number returns the transaction's number. The first call takes it. It does not need the statement lock.
func (t *Transaction) Number(ctx context.Context) (uint64, error) {
	if t.number.Load() == 0 {
		number, err := t.manager.cluster.NumberTransaction(ctx)
		if err != nil {
			return 0, err
		}
		t.number.CompareAndSwap(0, number)
	}
	return t.number.Load(), nil
}
