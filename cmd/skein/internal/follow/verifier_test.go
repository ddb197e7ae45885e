package follow

import (
	"context"
	"testing"

	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backup"
	"skein/internal/metastore"
)

func TestOnlyAWholeVerificationClearsDamage(t *testing.T) {
	v := &verifier{verdict: &verdict{}, metrics: newMetrics(), logf: t.Logf}
	for i, step := range []struct {
		damage []error
		err    error
		want   metastore.Verification
	}{
		{[]error{errFileLost}, errBroken, metastore.Verification{Damaged: 1}},
		{nil, errBroken, metastore.Verification{Damaged: 1}},
		{nil, errBroken, metastore.Verification{Damaged: 1, Failing: true}},
		{},
	} {
		v.scrub = func(_ context.Context, report func(archive.Scrubbed)) (backup.Effort, error) {
			report(archive.Scrubbed{Damage: step.damage})
			return backup.Effort{}, step.err
		}
		if v.verify(t.Context()); *v.verdict.result.Load() != step.want {
			t.Errorf("step %d gives %+v", i, v.verdict.result.Load())
		}
	}
}
