package backup

import (
	"context"
	"slices"
	"time"

	"skein/catalog"
	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/replay"
	"skein/internal/proto/archiveproto"
	"skein/sqlstate"
)

// rolled is a base backup that has been rolled forward to a moment.
type rolled struct {
	// manifest has the catalog of the moment, and the files of each table's last copy.
	manifest  *manifest
	histories map[catalog.TableID]*tableHistory // of all tables of the catalog
	records   int
	changed   map[uint64]bool // the ids of the relations, functions and types that the records define

	replay    *replay.Replay
	positions map[catalog.SequenceID]archiveproto.Position
	resets    []archiveproto.Reset // of the last record
}

// tableHistory is the last copy of a table, and its changes since.
type tableHistory struct {
	copied   *rows
	columns  []int
	copiedAt int64
	changes  *replay.Changes // nil as long as there is no copy
	inGap    bool            // The rows of the moment are unknown.
}

// readBase reads the manifest of a base backup.
func readBase(ctx context.Context, l *location, b archive.Base) (*manifest, error) {
	m, err := l.choose(ctx, b.Manifest)
	if err == nil && (m.Chain == nil || *m.Chain != Chain{ID: b.Chain, Moment: b.Moment, NextRecord: b.Next}) {
		err = sqlstate.New(sqlstate.DataCorrupted, "%s%s is not the base backup that the archive names", l.root, b.Manifest).WithHint("Put back a copy of it.")
	}
	return m, err
}

// rollForward applies the records of a plan to the manifest of its base.
func rollForward(ctx context.Context, l *location, plan *archive.Plan, m *manifest, with *replay.Replay) (*rolled, error) {
	s := &rolled{manifest: m, replay: with, histories: map[catalog.TableID]*tableHistory{}, positions: map[catalog.SequenceID]archiveproto.Position{}}
	s.changed = map[uint64]bool{}
	for _, t := range m.Catalog.Tables {
		s.histories[t.ID] = &tableHistory{copied: &rows{}, columns: replay.ColumnIDs(t), copiedAt: plan.Base.Moment}
	}
	for _, t := range m.Tables {
		if h := s.histories[t.ID]; h != nil {
			h.copied, h.changes = t, with.NewChanges()
		}
	}
	for _, q := range m.Catalog.Sequences {
		var p archiveproto.Position
		p.Include(q)
		s.positions[q.ID] = p
	}
	if err := archive.Open(l.store).Records(ctx, plan, s.apply); err != nil {
		return nil, err
	}
	m.Catalog.Sequences = archiveproto.PlaceAll(m.Catalog.Sequences, plan.Moment, s.resets, s.positions)
	m.Taken, m.Tables = time.UnixMicro(plan.Moment).UTC(), nil
	for _, t := range m.Catalog.Tables {
		if h := s.histories[t.ID]; t.View == nil || !t.View.Unpopulated {
			h.copied = &rows{ID: t.ID, Schema: t.Schema, Name: t.Name, Materialized: t.View != nil, Files: h.copied.Files}
			m.Tables = append(m.Tables, h.copied)
		}
	}
	return s, checkObjects(m.Catalog)
}

func (s *rolled) apply(r *archive.Record) error {
	if s.manifest.encrypted != nil && !r.Encrypted {
		return sqlstate.New(sqlstate.DataCorrupted, "record %d of the archive is not encrypted, although its base backup is", r.Number).WithHint("Put back a copy of it, or restore an earlier moment.")
	}
	s.records, s.resets = s.records+1, r.Resets
	for _, p := range r.Positions {
		s.positions[p.ID] = p
	}
	for _, v := range r.Versions {
		if v.At > s.replay.Moment {
			break
		}
		s.manifest.Catalog = archiveproto.Apply(s.manifest.Catalog, v.Delta)
		for _, t := range slices.Concat(v.Tables.Changed, v.Views.Changed) {
			s.changed[uint64(t.ID)] = true
		}
		for _, o := range v.Objects.Changed {
			s.changed[uint64(o.ID)] = true
		}
		for _, id := range v.Tables.Dropped {
			delete(s.histories, id)
		}
		for _, t := range v.Tables.Changed {
			if s.histories[t.ID] == nil { // An earlier copy does not count, if the table was dropped in between.
				s.histories[t.ID] = &tableHistory{copied: &rows{}, copiedAt: v.At}
			}
		}
	}
	for _, t := range r.Tables {
		if h := s.histories[t.ID]; h != nil {
			if err := h.extend(t, s.replay); err != nil {
				return err
			}
		}
	}
	s.markGaps(r)
	return nil
}

func (s *rolled) markGaps(r *archive.Record) {
	if len(r.Gaps) == 0 {
		return
	}
	for _, id := range r.LostAt(s.replay.Moment) {
		if h := s.histories[id]; h != nil {
			h.inGap = true
		}
	}
}

// extend adds a record's copies and changes up to the moment.
func (h *tableHistory) extend(t archive.Table, with *replay.Replay) error {
	for _, c := range t.Copies {
		if h.copiedAt <= c.At && c.At <= with.Moment {
			*h = tableHistory{copied: &rows{Files: slices.Clone(c.Files)}, columns: c.Columns, copiedAt: c.At, changes: with.NewChanges()}
		}
	}
	for _, c := range t.Changes {
		switch {
		case h.changes == nil || c.UpTo <= h.copiedAt || c.After >= with.Moment:
		case c.After < h.copiedAt:
			return sqlstate.New(sqlstate.DataCorrupted, "the archive is inconsistent: changes of table %d overlap its copy of %s", t.ID, archive.FormatMoment(h.copiedAt)).
				WithHint("Restore an earlier moment, or one after the next base backup.")
		default:
			if err := h.changes.Add(replay.Rows{Columns: c.Columns, Files: c.Files}, c.UpTo, c.Deletes); err != nil {
				return err
			}
		}
	}
	return nil
}
