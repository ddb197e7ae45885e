package routine

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/sqlstate"
)

// notForRoutines are the settings that a SET clause cannot change.
var notForRoutines = []string{"role", session.AuthorizationSetting, session.IsolationSetting, session.ReadOnlySetting, catalog.MirrorSetting}

// settingsOf returns the changes that the SET clauses of a routine make to some settings.
func settingsOf(f *catalog.Function, present *session.Settings) (changes []txn.Setting, _ error) {
	clauses := f.Routine.Settings
	if f.SearchPath != nil {
		clauses = append(slices.Clip(clauses), catalog.RoutineSetting{Name: "search_path", Values: f.SearchPath})
	}
	for _, clause := range clauses {
		name, err := session.Name(clause.Name)
		if err != nil {
			return nil, err
		}
		if slices.Contains(notForRoutines, name) {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "SET %s on a routine is not supported", name)
		}
		changed := *present
		if err := changed.Set(name, clause.Values...); err != nil {
			return nil, err
		}
		changes = append(changes, txn.Setting{Name: name, From: changed.Only(name), Local: true})
	}
	return changes, nil
}

// applySettings applies the SET clauses of a routine until restore is called. restore is nil if there are none.
func (r *Run) applySettings(ctx context.Context, f *catalog.Function) (restore func() error, _ error) {
	if f.SearchPath == nil && len(f.Routine.Settings) == 0 {
		return nil, nil
	}
	before, err := r.Sessions.Settings(ctx, r.tx)
	if err != nil {
		return nil, err
	}
	changes, err := settingsOf(f, before)
	if err != nil {
		return nil, err
	}
	for _, change := range changes {
		if err := r.tx.Set(change); err != nil {
			return nil, err
		}
	}
	return func() error {
		r.formulas.outdate()
		for _, change := range changes {
			change.From = before.Only(change.Name)
			if err := r.tx.Set(change); err != nil {
				return err
			}
		}
		return nil
	}, nil
}
