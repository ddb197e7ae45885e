package storage

import (
	"slices"

	"skein/storage/internal/manifest"
)

// install stores the id map of the finished run, and replaces the inputs by its members.
func (m *sortingMerge) install() (err error) {
	// Reads are no longer exact below a discarded row, a discarded column or a forgotten commit timestamp.
	horizon := max(m.discarded, m.cut.horizonAfterRewrite(m.inputs...))
	if m.run.members != nil { // There are none if all rows were left out.
		commits, forgotten := manifest.CoalesceByID(m.commits, m.cut.times)
		run, parts := m.run.builder.Finish(commits)
		run.ID, err = m.output.store(parts)
		if err != nil {
			return err
		}
		horizon = max(horizon, forgotten)
	}
	carrier := deleteCarrier{tablet: m.tablet, view: m.view, reader: m.in.reader, inputs: m.inputs, outputs: m.run.members}
	return carrier.switchSegments(func(w *localWriter, next *segmentSet) (err error) {
		at, _ := locateInputs(next.manifest, m.inputs)
		m.output.keep()
		next.horizon = max(next.horizon, horizon)
		if err := w.replace(at, len(m.inputs), m.run.members, next); err != nil {
			return err
		}
		next.history, err = w.changeHistory(nil, m.history)
		return err
	})
}

// installPlain replaces inputs that are in order by one plain segment. A single one only has its order recorded.
func (m *sortingMerge) installPlain() error {
	if len(m.inputs) > 1 {
		plain := newMerge(m.inputs, m.cut.moved, m.cut.expired)
		plain.order = m.in.order
		return m.tablet.compactor.rewrite(m.view, &m.cut, plain, m.defaults)
	}
	return m.tablet.switchSegments(m.view, func(w *localWriter, next *segmentSet) error {
		at, current := locateInputs(next.manifest, m.inputs)
		if !current {
			return errNoSwitch
		}
		entry := *next.manifest[at]
		entry.Order, next.manifest = m.in.order, slices.Clone(next.manifest)
		next.manifest[at] = &entry
		return w.set(manifestKey(entry.Key()), entry.Encode())
	})
}
