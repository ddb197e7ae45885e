package mirror

import (
	"context"
	"reflect"
	"slices"

	"skein/sqlstate"
)

// validate checks the tables that wait for a copy, and all tables if the options have changed.
func (p *planner) validate(ctx context.Context) error {
	changed := !reflect.DeepEqual(p.before, p.want)
	entries := p.state.where(func(e *entry) bool {
		return e.Claim == "" && e.State != released && e.State != dropped && (e.State != following || changed || p.state.Copying)
	})
	tables, err := p.source.describe(ctx, entries)
	if err != nil {
		return err
	}
	for _, e := range entries {
		t := tables[e.OID]
		if t == nil {
			continue // The next plan finds that it was dropped.
		}
		if e.awaitsRepair() {
			p.repairs.watch(e, t)
		}
		p.inheritExclusions(e, t)
		problem := p.prepare(e, t)
		if err := p.checkExclusions(e, t); err != nil {
			return err
		}
		if problem == nil {
			problem = p.checkConflicts(e, t)
		}
		switch {
		case problem != nil && (p.required(e.Pattern) || p.want.Publication != "" && t.disclosed() != ""):
			return problem
		case problem != nil:
			p.warnf("%v", problem)
			p.setState(e, failed, problem.Error())
			e.Unsupported = t.Fingerprints
			if e.Table == nil || e.Pattern == "" && !p.byOID[e.OID].Wild {
				e.State = skipped
			}
		case e.Unsupported != nil:
			e.Unsupported = nil
			p.setState(e, copying, "")
		case e.State == following && t.mapsDifferently(e.Table):
			p.suspend(e, needsCopy("--text, --numeric-scale or --exclude-columns has changed"))
		}
	}
	if err := p.checkSortKeys(ctx, tables); err != nil {
		return err
	}
	return p.checkFlags()
}

// checkConflicts fails if a new table's name is taken in Skein, or if the options name a partition beside its table.
func (p *planner) checkConflicts(e *entry, t *table) error {
	if root := p.byOID[e.OID].Root; root != 0 && len(p.want.Exclude) > 0 && slices.Contains(oidsOf(p.state.entries), root) {
		return t.refuse("it is a partition of a mirrored table, and cannot have a column list of its own")
	}
	if e.Table != nil {
		return nil
	}
	name := p.targetOf(e.Source)
	twice := name.Schema == p.target.stateSchema() && (name.Name == stateTable || name.Name == entryTable)
	vacated := false
	for _, other := range p.state.entries {
		if other == e {
			continue
		}
		if t.part(other.OID) != nil && p.required(other.Pattern) {
			return sqlstate.New(sqlstate.InvalidParameter, "--tables names both %s and its partition %s", t, other)
		}
		twice = twice || p.targetOf(other.Source) == name && other.State != skipped
		vacated = vacated || other.Table != nil && p.targetOf(p.renamed[other]) == name
	}
	switch {
	case twice:
		return sqlstate.New(sqlstate.DuplicateTable, "two tables would be named %s in Skein", quoted(name)).WithHint("Use a mirror with its own --name and --schema for each.")
	case p.ids[name] != "" && !vacated:
		return sqlstate.New(sqlstate.DuplicateTable, "Skein has a table %s that does not belong to mirror %s", quoted(name), p.Name).WithHint("Drop or rename it, or choose another --schema.")
	}
	return nil
}
