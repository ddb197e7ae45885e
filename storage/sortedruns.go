package storage

import (
	"slices"

	"skein/storage/internal/manifest"
)

// A sorted run has a record and an id map besides its members. Both exist exactly as long as the manifest has a member.

func (ls *localState) loadSortedRun(_, value []byte) error {
	return manifest.JoinRun(ls.manifest, value)
}

// idMapBytes returns the stored size of the id maps.
func (v *view) idMapBytes() (n uint64) {
	for _, run := range manifest.Runs(v.manifest) {
		n += uint64(run.MapBytes)
	}
	return n
}

// saveSortedRuns writes the records of the runs that are new or changed in the next manifest, and removes those that it lacks.
func (w *localWriter) saveSortedRuns(next []*manifest.Entry) error {
	before, after := manifest.Runs(w.local.manifest), manifest.Runs(next)
	if slices.Equal(before, after) {
		return nil
	}
	unsaved := make(map[uint64]*manifest.Run, len(after))
	for _, run := range after {
		unsaved[run.ID] = run
	}
	for _, run := range before {
		switch unsaved[run.ID] {
		case run:
			delete(unsaved, run.ID)
		case nil:
			w.obsolete = append(w.obsolete, obsoleteSegment{id: run.ID, parts: run.MapParts()})
			if err := w.delete(sortedRunKey(run.ID)); err != nil {
				return err
			}
		}
	}
	for _, run := range after {
		if unsaved[run.ID] == nil {
			continue
		}
		if err := w.set(sortedRunKey(run.ID), run.Encode()); err != nil {
			return err
		}
	}
	return nil
}
