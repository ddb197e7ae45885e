package expiry

import (
	"context"
	"errors"
	"testing"
	"time"

	"skein/catalog"
)

func TestPassYieldsToChangedRollups(t *testing.T) {
	type boundaries = map[catalog.TableID]time.Time
	at := time.Unix(1e9, 0)
	for name, c := range map[string]struct {
		present boundaries
		want    error
	}{
		"dropped":  {},
		"advanced": {boundaries{1: at.Add(time.Hour)}, nil},
		"reopened": {boundaries{1: at.Add(-time.Hour)}, errNeeded},
		"locked":   {boundaries{1: {}}, errNeeded},
		"created":  {boundaries{1: at, 2: at}, errNeeded},
	} {
		p := &pass{Driver: &Driver{}, boundaries: boundaries{1: at}}
		p.Boundaries = func(context.Context, *catalog.Table) (boundaries, error) { return c.present, nil }
		if err := p.checkRollups(t.Context()); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
