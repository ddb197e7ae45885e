package mirror

import (
	"context"

	"skein/sqlstate"
)

// Drop removes a mirror's slot, its own publication and its state. Its tables become ordinary tables.
func Drop(ctx context.Context, o Options) error {
	m, err := newMirror(o)
	if err != nil {
		return err
	}
	m.primaryAmongSeveral()
	return m.connect(ctx, func(ctx context.Context, s *session) error {
		if err := s.own(ctx); err != nil {
			return err
		}
		state := s.target.state
		found, err := s.usePublication(ctx, selection{})
		if err == nil && state.ID == "" && s.target.finalized {
			err = s.checkNoOtherSchema(ctx, found)
		}
		switch {
		case err != nil:
			return err
		case state.ID == "" && !found.slot && !found.publication:
			return m.unknown()
		case state.ID != "" && found.publication && found.owner != state.ID || state.Selection.Once && found.slot:
			m.logf("the slot and the publication %s stay, because they belong to another mirror", s.source.slot)
		case found.slot || found.publication:
			if err := s.source.dropSlot(ctx); err != nil {
				return err
			}
			if err := s.source.dropPublication(ctx); err != nil {
				return err
			}
			if found.publication {
				m.logf("removed the slot and the publication %s", s.source.slot)
			} else {
				m.logf("removed the slot %s", s.source.slot)
			}
		case !state.Selection.Once:
			m.logf("this database has no slot or publication %s", s.source.slot)
		}
		if state.ID == "" {
			m.logf("%s has no mirror %s", s.target.stateTableName(), m.Name)
			return nil
		}
		if !state.Selection.Once {
			if err := s.target.setMarker(ctx, state.ID); err != nil {
				return err
			}
		}
		if err := s.target.deleteState(ctx); err != nil {
			return err
		}
		m.logf("dropped mirror %s; its tables stay in Skein", m.Name)
		return nil
	})
}

// checkNoOtherSchema prevents a --drop without the right --schema from removing only the slot of a mirror.
func (s *session) checkNoOtherSchema(ctx context.Context, found objects) error {
	rows, err := s.target.query(ctx, `SELECT table_schema FROM skein.mirrored_tables JOIN skein.mirrors USING (table_schema, table_name)
		WHERE mirror = $1 AND $2 IN ('', mirror_id) LIMIT 1`, parameters(s.Name, found.owner))
	if err != nil || len(rows) == 0 {
		return err
	}
	return sqlstate.New(sqlstate.UndefinedObject, "%s has no mirror %s, but one of that name has tables in schema %q", s.target.stateTableName(), s.Name, rows[0][0].text).
		WithHint("Give the --schema of the mirror.")
}
