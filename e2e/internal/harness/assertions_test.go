package harness

import (
	"testing"

	"skein/internal/base/invariants"
	"skein/internal/base/invariants/invariantstest"
)

// The inner test kills its process and checks nothing, so only the harness can fail it.
func TestViolationInAKilledProcessFailsTheTest(t *testing.T) {
	invariantstest.Expect(t, "planted", func() {
		p := StartProgram(t, "sh", "-c", `echo "$0" >&2; echo ready; exec sleep 60`, invariants.Prefix+"planted")
		<-p.Lines
		p.Kill()
	})
}
