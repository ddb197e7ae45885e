package system

import "testing"

func TestCountDamaged(t *testing.T) {
	s := threeNodes()
	s.Status[0].Tablets[0].Findings.Damage, s.Status[1].MetaFindings.Damage = "x", "x"
	if got := (healthChecker{s}).countDamaged(); got != 2 {
		t.Errorf("%d damaged replicas, want 2", got)
	}
}
