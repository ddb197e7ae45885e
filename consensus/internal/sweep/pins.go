package sweep

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"skein/internal/metastore/sweepstate"
	"skein/sqlstate"
)

// The folder of a cluster's pins has three kinds of names:
//
//	NAME               an operator's pin
//	fork.ID.TOKEN      the objects that the fork with that id needs
//	copy.ID.NAME       an operator's pin in that fork
func pinFolder(cluster string) string { return cluster + "/pins/" }

func (s *Sweeper) forkPinPrefix() string { return "fork." + s.Cluster + "." }

func (s *Sweeper) forkPin(a sweepstate.Ancestor) string { return s.forkPinPrefix() + a.Token }

func (s *Sweeper) copyPin(name string) string { return "copy." + s.Cluster + "." + name }

var pinName = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

// listPins returns the sorted names of the pins below a cluster's id.
func (s *Sweeper) listPins(ctx context.Context, cluster string) (names []string, _ error) {
	err := s.Bucket.Walk(ctx, pinFolder(cluster), func(name string, _ int64) error {
		names = append(names, strings.TrimPrefix(name, pinFolder(cluster)))
		return nil
	})
	slices.Sort(names)
	return names, err
}

func (s *Sweeper) readPin(ctx context.Context, cluster, name string) ([]string, error) {
	var p pin
	err := s.read(ctx, pinFolder(cluster)+name, &p, &p.Format)
	return p.Objects, err
}

func (s *Sweeper) writePin(ctx context.Context, cluster, name string, objects []string) error {
	return s.write(ctx, pinFolder(cluster)+name, pin{recordFormat, objects})
}

// pinned returns the names of this cluster's pins, and their objects. It fails if it cannot read them all.
func (s *Sweeper) pinned(ctx context.Context) (names []string, objects map[string]bool, err error) {
	if names, err = s.listPins(ctx, s.Cluster); err != nil {
		return nil, nil, err
	}
	objects = map[string]bool{}
	for _, name := range names {
		listed, err := s.readPin(ctx, s.Cluster, name)
		if errors.Is(err, errUnreadable) {
			err = fmt.Errorf("%w; remove it with skein.unpin_objects, or write it again", err)
		}
		if err != nil {
			return nil, nil, err
		}
		for _, object := range listed {
			objects[object] = true
		}
	}
	return names, objects, nil
}

// pinAll pins all that is stored below a cluster's id. That needs no worker, and covers what a recent copy names.
func (s *Sweeper) pinAll(ctx context.Context, cluster, name string) (int, error) {
	stored, err := s.list(ctx, cluster)
	if err != nil {
		return 0, err
	}
	return len(stored.sizes), s.writePin(ctx, cluster, name, stored.names())
}

// Pin keeps the objects that are stored now, and returns their number.
func (s *Sweeper) Pin(ctx context.Context, name string) (int, error) {
	if !pinName.MatchString(name) {
		return 0, sqlstate.New(sqlstate.InvalidParameter, "%q cannot be the name of a pin", name).
			WithHint("Use 1 to 64 letters, digits, hyphens and underscores.")
	}
	state, err := s.Meta.State(ctx)
	if err != nil {
		return 0, err
	}
	total, err := s.pinAll(ctx, s.Cluster, name)
	for _, a := range state.Ancestors {
		if err != nil {
			break
		}
		var n int
		n, err = s.pinAll(ctx, a.Cluster, s.copyPin(name))
		total += n
	}
	return total, err
}

// Unpin removes one of this cluster's pins, which may be a fork's.
func (s *Sweeper) Unpin(ctx context.Context, name string) error {
	names, err := s.listPins(ctx, s.Cluster)
	if err != nil {
		return err
	}
	if !slices.Contains(names, name) {
		hint := "The cluster has no pins."
		if len(names) > 0 {
			hint = "There is " + strings.Join(names[:min(len(names), sweepstate.MaxPins)], ", ") + "."
		}
		return sqlstate.New(sqlstate.UndefinedObject, "there is no pin %q", name).WithHint("%s", hint)
	}
	state, err := s.Meta.State(ctx)
	if err != nil {
		return err
	}
	for _, a := range state.Ancestors {
		if err := s.Bucket.Remove(ctx, pinFolder(a.Cluster)+s.copyPin(name)); err != nil {
			return err
		}
	}
	return s.Bucket.Remove(ctx, pinFolder(s.Cluster)+name)
}

// pinAncestors writes the first pins of a fork.
func (s *Sweeper) pinAncestors(ctx context.Context, state sweepstate.State) error {
	for _, a := range state.Ancestors {
		if a.Pinned {
			continue
		}
		if _, err := s.pinAll(ctx, a.Cluster, s.forkPin(a)); err != nil {
			return err
		}
		if _, err := s.Meta.Update(ctx, sweepstate.Update{Pinned: a}); err != nil {
			return err
		}
	}
	return nil
}

// updateForkPin takes out of a fork's pin what the fork can never name again, and removes an empty pin. It also adds what
// the fork holds, in case an operator has removed the pin.
func (s *Sweeper) updateForkPin(ctx context.Context, a sweepstate.Ancestor, v *survey, release bool) error {
	names, err := s.listPins(ctx, a.Cluster)
	if err != nil {
		return err
	}
	var before []string
	exists := slices.Contains(names, s.forkPin(a))
	if exists {
		if before, err = s.readPin(ctx, a.Cluster, s.forkPin(a)); err != nil {
			return err
		}
	}
	kept := map[string]bool{}
	for _, name := range before {
		// A tablet that the fork has never had is one that the ancestor has made since.
		if verdict := v.verdict(name); !release || verdict != garbage && verdict != unknownTablet {
			kept[name] = true
		}
	}
	for name := range v.held {
		if clusterOf(name) == a.Cluster {
			kept[name] = true
		}
	}
	switch after := slices.Sorted(maps.Keys(kept)); {
	case len(after) == 0 && exists:
		return s.Bucket.Remove(ctx, pinFolder(a.Cluster)+s.forkPin(a))
	case !slices.Equal(before, after):
		return s.writePin(ctx, a.Cluster, s.forkPin(a), after)
	}
	return nil
}

// unpinNamesakes removes the pins of the other forks with this one's id.
func (s *Sweeper) unpinNamesakes(ctx context.Context, state sweepstate.State) error {
	if err := s.pinAncestors(ctx, state); err != nil {
		return err
	}
	for _, a := range state.Ancestors {
		names, err := s.listPins(ctx, a.Cluster)
		for _, name := range names {
			if err == nil && strings.HasPrefix(name, s.forkPinPrefix()) && name != s.forkPin(a) {
				err = s.Bucket.Remove(ctx, pinFolder(a.Cluster)+name)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
