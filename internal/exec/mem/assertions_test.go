package mem

import (
	"testing"

	"skein/internal/base/invariants/invariantstest"
)

func TestAssertionOfReleasesFires(t *testing.T) {
	invariantstest.Expect(t, "has released 10 bytes more", func() {
		budget := NewBudget("query", 100, nil)
		budget.charge(10)
		budget.Release(10)
		budget.Release(10)
	})
}
