package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"skein/catalog"
	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/replay"
	"skein/internal/proto/archiveproto"
	"skein/sqlstate"
)

// replayMemory is the budget for matching deletes with rows. The jobs share it.
const replayMemory = 64 << 20

// moment is the state of the archived cluster at one time.
type moment struct {
	options Options
	from    *location
	plan    *archive.Plan
	replay  *replay.Replay
	nearest *rolled // from the newest base whose manifest is intact

	mu     sync.Mutex // guards tables while they are resolved
	tables map[catalog.TableID]*replay.Table
}

func newMoment(o Options, from *location, plan *archive.Plan) *moment {
	return &moment{options: o, from: from, plan: plan, tables: map[catalog.TableID]*replay.Table{},
		replay: replay.New(replay.Config{Files: from.store, Moment: plan.Moment, Jobs: o.Jobs, Memory: max(replayMemory/o.Jobs, 4<<20)})}
}

// open reads the records, and returns a manifest with the catalog of the moment.
func (m *moment) open(ctx context.Context) (_ *manifest, err error) {
	m.announce("reading the archive up to " + archive.FormatMoment(m.plan.Moment))
	m.nearest, err = m.roll(ctx)
	if err != nil {
		return nil, err
	}
	for _, q := range m.nearest.manifest.Catalog.Sequences {
		if !q.Cycle && archiveproto.AtEnd(q) {
			printNote(m.options, "sequence %s has no value left; use setval or ALTER SEQUENCE if it needs more", q.QualifiedName())
		}
	}
	return m.nearest.manifest, nil
}

// announce names a step that may take long. A log shows no progress bar.
func (m *moment) announce(step string) {
	if !m.options.Quiet {
		printNote(m.options, "%s", step)
	}
}

// roll starts from the plan's base, or from an earlier one if the manifest is damaged.
func (m *moment) roll(ctx context.Context) (*rolled, error) {
	for {
		base, err := readBase(ctx, m.from, m.plan.Base)
		if err == nil {
			return rollForward(ctx, m.from, m.plan, base, m.replay)
		} else if !isDamage(err) || !m.stepBack(err) {
			return nil, err
		}
	}
}

// stepBack gives the plan the next earlier base, if there is one.
func (m *moment) stepBack(why error) bool {
	if len(m.plan.Earlier) == 0 {
		return false
	}
	m.plan.Base, m.plan.Earlier = m.plan.Earlier[0], m.plan.Earlier[1:]
	printNote(m.options, "trying the earlier base backup %s: %s", m.plan.Base.Manifest, brief(why))
	return true
}

// resolve checks the files of some tables, and finds their rows. A table whose files in the base are damaged
// starts from an earlier base.
func (m *moment) resolve(ctx context.Context, tables []*rows) (damage, spoiled, error) {
	m.announce("checking the files, and replaying " + count(m.nearest.records, "record"))
	damaged, lost := damage{}, spoiled{}
	for s := m.nearest; ; {
		broken, err := m.from.verifyShown(ctx, m.options, s.manifest, filesOf(tables))
		if err != nil {
			return nil, nil, err
		}
		withoutCopy := spoiledBy(broken, tables)
		failed, err := m.replayChanges(ctx, s, slices.DeleteFunc(slices.Clone(tables), func(t *rows) bool { return withoutCopy[t.ID] != nil }))
		if err != nil {
			return nil, nil, err
		}
		maps.Copy(lost, withoutCopy)
		maps.Copy(lost, failed)
		// An earlier base needs the same later copies and changes.
		maps.DeleteFunc(withoutCopy, func(id catalog.TableID, _ error) bool { return s.histories[id].copiedAt != m.plan.Base.Moment })
		if len(withoutCopy) == 0 || !m.stepBack(withoutCopy[slices.Min(slices.Collect(maps.Keys(withoutCopy)))]) {
			break
		}
		if s, err = m.roll(ctx); isDamage(err) {
			printNote(m.options, "%s", brief(err))
			break
		} else if err != nil {
			return nil, nil, err
		}
		tables = slices.DeleteFunc(slices.Clone(s.manifest.Tables), func(t *rows) bool { return withoutCopy[t.ID] == nil })
	}
	maps.DeleteFunc(lost, func(id catalog.TableID, _ error) bool { return m.tables[id] != nil })
	for id, err := range lost {
		name := described(m.nearest.manifest.Catalog.Relation(id))
		damaged[name] = fmt.Errorf("%s: %w", name, err)
	}
	return damaged, lost, nil
}

// replayChanges resolves the tables whose copies are intact, and returns those that fail.
func (m *moment) replayChanges(ctx context.Context, s *rolled, tables []*rows) (spoiled, error) {
	meter, failed := m.options.startMeter("replay", 0), spoiled{}
	defer meter.Stop()
	return failed, each(ctx, m.options.Jobs, tables, func(ctx context.Context, t *rows) error {
		var resolved *replay.Table
		h := s.histories[t.ID]
		err := m.checkChanges(ctx, h, meter)
		if err == nil {
			resolved, err = h.changes.Resolve(ctx, s.manifest.Catalog.Relation(t.ID), replay.Rows{Columns: h.columns, Files: t.Files}, &meter.Progress)
			if sqlstate.CodeOf(err) == sqlstate.IOError { // The store or the temporary folder has failed, not this table.
				return err
			}
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		m.tables[t.ID] = resolved
		if err != nil {
			failed[t.ID] = err
		}
		return nil
	})
}

func (m *moment) checkChanges(ctx context.Context, h *tableHistory, meter *meter) error {
	const hint = "Put back a copy of what is damaged. Or restore an earlier moment, or one after the next base backup: --verify shows the intact spans."
	if h.inGap {
		return fmt.Errorf("its history has a gap: %w", m.plan.Uncovered)
	}
	if h.changes == nil {
		return sqlstate.New(sqlstate.DataCorrupted, "the archive has no copy of the rows as of %s", archive.FormatMoment(h.copiedAt)).WithHint(hint)
	}
	err := h.changes.Check(ctx, &meter.Progress)
	if failure, ok := err.(*sqlstate.Error); ok && isDamage(err) { // No new backup repairs these files.
		return failure.WithHint(hint)
	}
	return err
}

func (m *moment) describe(tables []*rows) string {
	return fmt.Sprintf("%s, from %s and %s", describeRows(tables, func(t *rows) int64 { return m.tables[t.ID].Rows }), m.nearest.manifest.name, count(m.nearest.records, "record"))
}
