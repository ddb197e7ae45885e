package define

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/internal/base/sqllex"
	"skein/sql/bind"
	"skein/sqlstate"
)

// mayAlterMirrored refuses the actions that the mirror of the table or of the session forbids.
func (e *Executor) mayAlterMirrored(in *sessionctx.Scope, t *catalog.Table, actions []bind.AlterAction) (err error) {
	for _, a := range actions {
		marks := a.Kind == bind.SetMirror && a.NewName != ""
		if free := marks && t.Mirror == "" || in.Mirror == "" && a.SparesMirror(t); !free {
			err = in.MayChange(e.cluster.Current(), t)
		}
		if err == nil && marks {
			err = mayAssignMirror(in, t, a.NewName)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// mayAssignMirror allows only a mirror's own session to assign a table to that mirror.
func mayAssignMirror(in *sessionctx.Scope, t *catalog.Table, id string) error {
	if id == "" || id == in.Mirror {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "only a session of mirror %q can give it table %s", id, t.QualifiedName()).
		WithHint("skein mirror sets this option itself, after SET %s = %s.", catalog.MirrorSetting, sqllex.QuoteString(id))
}

// assignMirror checks the mirror of a new table. A table that replaces another inherits its mirror.
func (e *Executor) assignMirror(ctx context.Context, env txn.Env, t *catalog.Table, replace bool) error {
	in, err := e.sessions.Scope(ctx, env)
	if err != nil {
		return err
	}
	if err := mayAssignMirror(in, t, t.Mirror); err != nil || !replace {
		return err
	}
	old, ok := e.txns.Catalog(env.Tx).TableNamed(t.Schema, t.Name)
	if !ok {
		return nil
	}
	t.Mirror = old.Mirror
	return in.MayChange(e.cluster.Current(), old)
}

// relabelingMirror returns the session's mirror. It returns "" if a mirrored table has a column of the enum type id,
// and the session may not change that table.
func (e *Executor) relabelingMirror(in *sessionctx.Scope, id catalog.ObjectID) string {
	snap := e.cluster.Current()
	for _, t := range in.Catalog(snap).Tables {
		for _, c := range t.Columns {
			if t.Mirror != "" && c.Enum(id) != nil && in.MayChange(snap, t) != nil {
				return ""
			}
		}
	}
	return in.Mirror
}
