package exchange

import "skein/internal/base/invariants"

// assertInUse checks a batch that a consumer is about to release. The last release hands its buffer to the next batch,
// so one release too many would overwrite rows that another consumer still reads.
func (b *ownedBatch) assertInUse() {
	if invariants.Enabled && b.refs <= 0 {
		invariants.Violated("a batch of an exchange is released more often than it was sent")
	}
}
