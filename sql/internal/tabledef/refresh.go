package tabledef

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/exec"
	"skein/internal/base/compat"
	"skein/internal/schema/tableoption"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// minRefreshEvery is the shortest interval of a schedule.
const minRefreshEvery = 10 * time.Millisecond

func isRefreshOption(def *pgquery.DefElem) bool {
	return def.Defnamespace == "" && tableoption.Find(def.Defname) == tableoption.Refresh
}

// refreshChange sets or resets one of the names of tableoption.Refresh.
type refreshChange struct {
	def   *pgquery.DefElem
	reset bool
}

// CutRefreshOptions binds the refresh options in the WITH of a materialized view, and returns the other options too.
func CutRefreshOptions(b *Binder, view *catalog.Table, list []*pgquery.Node) (options *catalog.RefreshOptions, others []*pgquery.Node, err error) {
	var changes []refreshChange
	for _, n := range list {
		switch def := n.GetDefElem(); {
		case !isRefreshOption(def):
			others = append(others, n)
		case slices.ContainsFunc(changes, func(c refreshChange) bool { return c.def.Defname == def.Defname }):
			return nil, nil, b.ErrorAt(sqlstate.SyntaxError, def.Location, "option %s is given twice", def.Defname)
		default:
			changes = append(changes, refreshChange{def: def})
		}
	}
	options, err = changedRefresh(b, view, changes)
	return options, others, err
}

// lastChange returns the last change of an option, or the zero value.
func lastChange(changes []refreshChange, option string) (last refreshChange) {
	for _, c := range changes {
		if c.def.Defname == option {
			last = c
		}
	}
	return last
}

func (c refreshChange) sets() bool { return c.def != nil && !c.reset }

// changedRefresh applies changes to a copy of a view's options. It returns nil if none is left.
func changedRefresh(b *Binder, view *catalog.Table, changes []refreshChange) (_ *catalog.RefreshOptions, err error) {
	o := *cmp.Or(view.View.Refresh, &catalog.RefreshOptions{Zone: b.session.Zone})
	for _, c := range changes {
		if err := c.apply(b, &o); err != nil {
			return nil, err
		}
	}
	if o.Zone == "UTC" {
		o.Zone = ""
	}
	o.Freeze, err = changedFreeze(b, view, o, changes)
	if err != nil {
		return nil, err
	}
	if !o.InPlace() {
		return keptZone(b, view, &o, changes)
	}
	if zone := lastChange(changes, catalog.RefreshZoneOption); zone.reset {
		return nil, b.ErrorAt(sqlstate.InvalidParameter, zone.def.Location, "option %s cannot be reset without refresh, refresh_every and freeze_after", zone.def.Defname).
			WithHint("SET gives it another value.")
	}
	return &o, nil
}

// keptZone returns the options of a view that is not maintained: o if the view has a time zone, and nil otherwise.
func keptZone(b *Binder, view *catalog.Table, o *catalog.RefreshOptions, changes []refreshChange) (*catalog.RefreshOptions, error) {
	zone, hadZone := lastChange(changes, catalog.RefreshZoneOption), view.View.Refresh != nil
	switch {
	case zone.sets() && !hadZone && !lastChange(changes, catalog.RefreshOption).sets():
		return nil, b.ErrorAt(sqlstate.InvalidParameter, zone.def.Location, "option %s needs refresh or refresh_every", zone.def.Defname).
			WithHint("Without them, REFRESH uses the time zone of its session.")
	case zone.sets():
		return o, nil
	case zone.reset || !hadZone:
		return nil, nil
	case !b.lookup.Env.Upgrade.Open(compat.DashboardViews):
		querybind.Notice(b.lookup.Resolver, fmt.Sprintf("%s loses its refresh_time_zone %s, because the cluster's upgrade is not finalized; set it again when you resume",
			view.QualifiedName(), cmp.Or(o.Zone, "UTC")))
		return nil, nil
	}
	return o, nil
}

func (c refreshChange) apply(b *Binder, o *catalog.RefreshOptions) (err error) {
	if c.reset {
		switch c.def.Defname {
		case catalog.RefreshOption:
			o.Incremental = false
		case catalog.RefreshEveryOption:
			o.Every = 0
		case catalog.FreezeAfterOption:
			o.Freeze.After = 0
		case catalog.FreezePausedOption:
			o.Freeze.Paused = false
		}
		return nil
	}
	if c.def.Defname == catalog.FreezePausedOption {
		o.Freeze.Paused, err = b.BoolOption(c.def)
		return err
	}
	text, err := b.optionText(c.def)
	if err != nil {
		return err
	}
	switch c.def.Defname {
	case catalog.RefreshOption:
		o.Incremental = strings.EqualFold(text, "incremental")
		if !strings.EqualFold(text, o.Mode()) {
			err = errors.New("it takes 'incremental' or 'full'")
		}
	case catalog.RefreshEveryOption:
		o.Every, err = ParseRetention(text)
		if err == nil && o.Every < minRefreshEvery {
			err = fmt.Errorf("it must be at least %v; RESET (refresh_every) stops the schedule", minRefreshEvery)
		}
	case catalog.FreezeAfterOption:
		o.Freeze.After, err = ParseRetention(text)
		if err == nil && o.Freeze.After < time.Second {
			err = errors.New("it must be at least 1 second")
		}
	case catalog.RefreshZoneOption:
		o.Zone, err = exec.CheckZone(text)
		if err != nil {
			return b.WithLocation(err, c.def.Location)
		}
	}
	if err != nil {
		return b.badOption(c.def, text, err)
	}
	return nil
}

// alterRefresh adds one action for all the refresh options that a statement sets or resets.
func alterRefresh(a *alterer, actions []AlterAction) error {
	var changes []refreshChange
	for _, action := range actions {
		if action.Kind == SetRefresh {
			changes = append(changes, action.refresh)
		}
	}
	switch {
	case changes == nil:
		return nil
	case a.old.Kind() != catalog.KindMaterializedView:
		return notMaterialized(a.Reporter, changes[0].def, a.old.Kind())
	}
	options, err := changedRefresh(a.Binder, a.old, changes)
	if err != nil || options == nil && a.old.View.Refresh == nil {
		return err
	}
	a.table.View = new(*a.old.View)
	a.table.View.Refresh = options
	a.needs(ByDefinition) // The options that stay belong to this version of the view.
	if !options.InPlace() || options.Freeze != a.old.Freeze() {
		a.needs(ByValidation) // Its lock fences off a running refresh, which would lose its state table or write frozen rows.
	}
	a.plan.Actions = append(a.plan.Actions, AlterAction{Kind: SetRefresh, Refresh: options})
	return nil
}

func notMaterialized(b *syntax.Reporter, def *pgquery.DefElem, kind catalog.RelationKind) error {
	return b.ErrorAt(sqlstate.WrongObjectType, def.Location, "a %s cannot have the option %s", kind, def.Defname).
		WithHint("Only a materialized view is refreshed. Use CREATE MATERIALIZED VIEW.")
}
