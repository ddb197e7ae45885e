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
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// minRefreshEvery is the shortest interval of a schedule.
const minRefreshEvery = 10 * time.Millisecond

// refreshOptions say how and when a materialized view is refreshed.
var refreshOptions = []string{catalog.RefreshOption, catalog.RefreshEveryOption, catalog.RefreshZoneOption}

func isRefreshOption(def *pgquery.DefElem) bool {
	return def.Defnamespace == "" && slices.Contains(refreshOptions, def.Defname)
}

// refreshChange sets or resets one of the refreshOptions.
type refreshChange struct {
	def   *pgquery.DefElem
	reset bool
}

// CutRefreshOptions binds the refresh options in the WITH of a materialized view, and returns the other options too.
func CutRefreshOptions(b *Binder, list []*pgquery.Node) (options *catalog.RefreshOptions, others []*pgquery.Node, err error) {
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
	options, err = changedRefresh(b, nil, changes)
	return options, others, err
}

// changedRefresh applies changes to a copy of a view's options. Both are nil for a view that is not maintained.
func changedRefresh(b *Binder, old *catalog.RefreshOptions, changes []refreshChange) (*catalog.RefreshOptions, error) {
	o := *cmp.Or(old, &catalog.RefreshOptions{Zone: b.session.Zone})
	for _, c := range changes {
		if err := c.apply(b, &o); err != nil {
			return nil, err
		}
	}
	if o.Zone == "UTC" {
		o.Zone = ""
	}
	maintained := o.Incremental || o.Every != 0
	for _, c := range changes {
		switch {
		case c.def.Defname != catalog.RefreshZoneOption:
		case maintained && c.reset:
			return nil, b.ErrorAt(sqlstate.InvalidParameter, c.def.Location, "option %s cannot be reset without refresh and refresh_every", c.def.Defname).
				WithHint("SET gives it another value.")
		case !maintained && !c.reset:
			return nil, b.ErrorAt(sqlstate.InvalidParameter, c.def.Location, "option %s needs refresh = 'incremental' or refresh_every", c.def.Defname).
				WithHint("Without them, REFRESH uses the time zone of its session.")
		}
	}
	if !maintained {
		return nil, nil
	}
	return &o, nil
}

func (c refreshChange) apply(b *Binder, o *catalog.RefreshOptions) error {
	if c.reset {
		switch c.def.Defname {
		case catalog.RefreshOption:
			o.Incremental = false
		case catalog.RefreshEveryOption:
			o.Every = 0
		}
		return nil
	}
	text, err := b.optionText(c.def)
	if err != nil {
		return err
	}
	switch c.def.Defname {
	case catalog.RefreshOption:
		if o.Incremental = strings.EqualFold(text, "incremental"); !strings.EqualFold(text, o.Mode()) {
			err = errors.New("it takes 'incremental' or 'full'")
		}
	case catalog.RefreshEveryOption:
		if o.Every, err = ParseRetention(text); err == nil && o.Every < minRefreshEvery {
			err = fmt.Errorf("it must be at least %v; RESET (refresh_every) stops the schedule", minRefreshEvery)
		}
	case catalog.RefreshZoneOption:
		if o.Zone, err = exec.CheckZone(text); err != nil {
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
	options, err := changedRefresh(a.Binder, a.old.View.Refresh, changes)
	if err != nil || options == nil && !a.old.Maintained() {
		return err
	}
	a.table.View = new(*a.old.View)
	a.table.View.Refresh = options
	a.needs(ByDefinition) // The options that stay belong to this version of the view.
	if options == nil {
		a.needs(ByValidation) // Its lock fences off a running refresh, whose state table is about to be dropped.
	}
	a.plan.Actions = append(a.plan.Actions, AlterAction{Kind: SetRefresh, Refresh: options})
	return nil
}

func notMaterialized(b *syntax.Reporter, def *pgquery.DefElem, kind catalog.RelationKind) error {
	return b.ErrorAt(sqlstate.WrongObjectType, def.Location, "a %s cannot have the option %s", kind, def.Defname).
		WithHint("Only a materialized view is refreshed. Use CREATE MATERIALIZED VIEW.")
}
