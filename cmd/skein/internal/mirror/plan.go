package mirror

import (
	"context"
	"slices"

	"skein/internal/cli/client"
	"skein/sqlstate"
)

// planner reconciles the entries with the options and with the tables in PostgreSQL and Skein. It skips the entries of
// running jobs.
type planner struct {
	*coordinator
	state *state
	// before is the stored selection.
	before selection
	byOID  map[uint32]listed
	byName map[client.Table]listed
	// ids has Skein's tables.
	ids map[client.Table]string

	// These are the changes of Skein's tables.
	protect, unselected, gone []*entry
	renamed                   map[*entry]client.Table // with the former name in PostgreSQL
}

// plan reconciles and stores the entries. It stores nothing if it refuses the options.
func (c *coordinator) plan(ctx context.Context) (err error) {
	state := &c.target.state
	p := &planner{coordinator: c, state: state, before: state.Selection, byOID: map[uint32]listed{}, byName: map[client.Table]listed{}, renamed: map[*entry]client.Table{}}
	c.listing, err = c.source.list(ctx, c.want, state.entries)
	if err != nil {
		return err
	}
	for _, l := range c.listing {
		p.byOID[l.OID], p.byName[l.Table] = l, l
	}
	for _, e := range state.entries {
		j := c.jobOf(e)
		if j != nil && p.byOID[e.OID].Table != j.names[e.OID] {
			j.stop()
			return errReplay
		}
		if j == nil {
			e.Claim = ""
			if e.State == catchingUp {
				e.State = copying
			}
		}
	}
	state.Selection = c.want
	if err := p.checkOwnership(ctx); err != nil {
		return err
	}
	if err := p.match(); err != nil {
		return err
	}
	if err := p.validate(ctx); err != nil {
		return err
	}
	if c.target.finalized {
		c.prunes = 1
	} else if len(state.behind()) > 0 {
		state.Copying = true
	}
	if err := p.apply(ctx); err != nil {
		return err
	}
	c.recopy = false
	return nil
}

func (p *planner) unclaimed() []*entry {
	return p.state.where(func(e *entry) bool { return e.Claim == "" })
}

func (p *planner) remove(e *entry) {
	p.state.entries = slices.DeleteFunc(p.state.entries, func(other *entry) bool { return other == e })
	delete(p.retries, e.ID)
	p.repairs.forget(e)
}

// checkOwnership finds the tables that users have dropped or released in Skein, and those that are not read-only yet.
func (p *planner) checkOwnership(ctx context.Context) (err error) {
	p.ids, err = p.target.tableIDs(ctx)
	if err != nil {
		return err
	}
	marked, err := p.target.markedTables(ctx)
	if err != nil {
		return err
	}
	homeID := p.ids[client.Table{Schema: p.target.stateSchema(), Name: stateTable}]
	restored := homeID != p.state.HomeID
	p.state.HomeID = homeID
	if p.target.finalized {
		cluster, err := p.target.Ask(ctx, "SELECT cluster_id FROM skein.cluster")
		if err != nil {
			return err
		}
		restored = restored || p.state.Version > 1 && cluster != p.state.Cluster
		p.state.Cluster = cluster
	}
	for _, e := range p.unclaimed() {
		name := p.targetOf(e.Source)
		switch id := p.ids[name]; {
		case e.Table == nil || e.State == released && id != "":
		case marked[name] != "":
			e.Table.TargetID, e.ReadOnly = id, true
		case id == "":
			p.suspend(e, needsCopy("its table was dropped in Skein"))
			e.Table, e.ReadOnly = nil, false
		case restored || !e.ReadOnly && id == e.Table.TargetID:
			e.Table.TargetID, e.ReadOnly = id, p.target.marker != ""
			if e.ReadOnly {
				p.protect = append(p.protect, e)
			}
		case e.ReadOnly:
			p.logf("%s was released in Skein, and is no longer mirrored", e)
			p.setState(e, released, "Drop or rename the table in Skein to mirror it again.")
			e.Unsupported, e.ReadOnly = nil, false
		default:
			p.suspend(e, needsCopy("its table was rewritten or replaced in Skein"))
			e.Table = nil
		}
	}
	return nil
}

// match gives each selected table an entry. An entry follows its OID, unless a table without an entry has taken its
// name.
func (p *planner) match() error {
	taken, former := map[uint32]bool{}, map[uint32]entry{}
	for _, e := range p.state.entries {
		taken[e.OID] = true
	}
	for _, e := range p.unclaimed() {
		if successor, ok := p.byName[e.Source]; ok && successor.Stored && !taken[successor.OID] && !(e.discovered() && successor.Root != 0 && !successor.Wild) {
			former[e.OID], taken[e.OID], taken[successor.OID] = *e, false, true
			if e.replaceSource(successor.OID); e.State != released && e.State != copied && e.State != copying {
				p.suspend(e, needsCopy("another table has taken its name"))
			}
		}
	}
	for _, e := range p.unclaimed() {
		l, exists := p.byOID[e.OID]
		if e.discovered() && l.Root != 0 && taken[l.Root] { // The table has become a partition of another mirrored table.
			exists = false
		}
		selected := slices.Contains(p.want.Tables, e.Pattern) || len(p.want.Tables) == 0 && e.Pattern == "" && e.Table != nil
		if pattern, ok := p.want.patternOf(l); ok && !selected {
			e.Pattern, selected = pattern, true
		}
		switch {
		case !selected || !exists && (e.Table == nil || e.State == released || p.state.position == 0):
			p.remove(e)
			p.unselected = append(p.unselected, e)
		case !exists:
			p.gone = append(p.gone, e)
			p.setState(e, dropped, e.Detail)
			e.replaceSource(0)
		case e.State == released && p.recopy && !e.discovered():
			return sqlstate.New(sqlstate.DuplicateTable, "the table %s was released or replaced in Skein, and does not belong to mirror %s", quoted(p.targetOf(e.Source)), p.Name).
				WithHint("Drop or rename it, or remove it from --tables.")
		case e.State == copied:
			return sqlstate.New(sqlstate.DuplicateTable, "mirror %s has copied %s with --once already", p.Name, e).WithHint("Add --recopy to replace its rows.")
		case l.Table != e.Source && e.State != released:
			p.renamed[e] = e.Source
		}
	}
	if len(p.renamed)+len(p.gone) > 0 && !p.target.finalized {
		return sqlstate.New(sqlstate.ObjectNotInState, "a table was renamed or dropped in PostgreSQL, which the mirror follows only with a newer Skein than 0.3").
			WithHint("Remove its old name from --tables, or upgrade all nodes and run skein admin upgrade finalize.")
	}
	p.chooseNames()
	for _, l := range p.listing {
		if pattern, ok := p.want.patternOf(l); ok && !taken[l.OID] && (l.Stored || p.required(pattern)) {
			p.state.entries = append(p.state.entries, &entry{ID: newID(), OID: l.OID, Source: l.Table, Pattern: pattern, State: copying, Marks: former[l.OID].Marks})
		}
	}
	for _, pattern := range p.want.Tables {
		name, wild := parsePattern(pattern)
		if slices.ContainsFunc(p.state.entries, func(e *entry) bool {
			return e.Pattern == pattern || e.Source == name || wild && e.Source.Schema == name.Schema
		}) {
			continue
		}
		if p.required(pattern) {
			return sqlstate.New(sqlstate.UndefinedTable, "PostgreSQL has no table %s", pattern).WithHint("Check --tables and the database in the URL.")
		}
		p.warnf("PostgreSQL has no table %s; it is mirrored when it appears", pattern)
	}
	return nil
}

// required reports whether the command must fail if the table of a pattern cannot be mirrored.
func (p *planner) required(pattern string) bool {
	_, wild := parsePattern(pattern)
	return !wild && pattern != "" && (p.state.position == 0 || !p.target.finalized || !slices.Contains(p.before.Tables, pattern))
}

// chooseNames gives the renamed entries their new names, unless another table in Skein keeps that name.
func (p *planner) chooseNames() {
	blocked := func(e *entry) bool {
		name := p.targetOf(p.byOID[e.OID].Table)
		free := p.ids[name] == "" || slices.ContainsFunc(p.gone, func(g *entry) bool { return p.targetOf(g.Source) == name })
		for other, from := range p.renamed {
			if other != e && p.targetOf(p.byOID[other.OID].Table) == name {
				return true
			}
			free = free || other.Table != nil && p.targetOf(from) == name
		}
		return !free || p.refused[name] != nil
	}
	for again := true; again; {
		again = false
		for e := range p.renamed {
			if e.Table != nil && blocked(e) {
				p.warnf("%s is now %s in PostgreSQL, but keeps its name in Skein, where the new one is not available", e, quoted(p.byOID[e.OID].Table))
				delete(p.renamed, e)
				again = true
			}
		}
	}
	for e := range p.renamed {
		if !slices.Contains(e.FormerNames, e.String()) {
			e.FormerNames = append(e.FormerNames, e.String())
		}
		e.moveTo(p.byOID[e.OID].Table)
	}
}

func (e *entry) moveTo(name client.Table) {
	e.Source = name
	if e.Table != nil {
		e.Table.Schema, e.Table.Name = name.Schema, name.Name
	}
}
