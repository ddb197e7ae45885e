package worker

import (
	"testing"

	"skein/flightproto"
)

func TestANewMetadataVersionFreesTheOlderPlans(t *testing.T) {
	t.Parallel()
	p, old, current := newPlans(10, 1<<20), flightproto.Digest{1}, flightproto.Digest{2}
	p.get(old, 1)
	p.kept.Put(old, &program{version: 1}, 100)
	if _, ok := p.get(old, 1); !ok {
		t.Fatal("the plan is not kept")
	}
	p.get(current, 2)
	p.kept.Put(current, &program{version: 2}, 7)
	p.get(old, 1) // A request that has read the metadata earlier.
	if _, ok := p.get(current, 2); !ok || p.kept.Stats().Bytes != 7 {
		t.Errorf("the new plan is kept: %t, in a cache of %d bytes", ok, p.kept.Stats().Bytes)
	}
}
