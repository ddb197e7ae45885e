package consensus

import (
	"testing"

	"skein/internal/base/invariants/invariantstest"
)

func TestAssertionOfApplyOrderFires(t *testing.T) {
	invariantstest.Expect(t, "entry 7 after entry 7", func() {
		g := &group{host: &Host{cfg: Config{LogBytes: defaultLogBytes}}}
		g.recordApplied(7, 1)
		g.recordApplied(7, 1)
	})
}
