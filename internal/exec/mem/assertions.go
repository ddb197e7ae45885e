package mem

import "skein/internal/base/invariants"

// assertNotOverReleased checks the bytes that are used after a release. A reservation that is released twice would let
// other queries exceed the limit.
func (b *Budget) assertNotOverReleased(used int64) {
	if invariants.Enabled && used < 0 {
		invariants.Violated("the %s budget has released %d bytes more than it has reserved", b.name, -used)
	}
}
