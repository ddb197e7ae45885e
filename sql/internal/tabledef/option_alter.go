package tabledef

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/schema/tableoption"
	"skein/sqlstate"
)

// setPrefix and the name of an option make the kind of the action that sets or resets it.
const setPrefix = "set "

func kindOf(o *tableoption.Option) AlterKind { return AlterKind(setPrefix + o.Name) }

// OptionOf returns the option that a kind of action sets or resets, or nil.
func OptionOf(kind AlterKind) *tableoption.Option {
	name, sets := strings.CutPrefix(string(kind), setPrefix)
	if !sets {
		return nil
	}
	return tableoption.Find(name)
}

// optionAction returns the action that gives an option the value that it has in t.
func optionAction(o *tableoption.Option, t *catalog.Table) AlterAction {
	c := o.ChangeTo(t)
	return AlterAction{Kind: kindOf(o), On: c.On, Replicas: c.Replicas, NewName: c.NewName, Retention: c.Retention, TTL: c.TTL, Value: c.Value}
}

// setOptions binds SET (option = value, ...) and RESET (option, ...).
func (b *Binder) setOptions(cmd *pgquery.AlterTableCmd) (actions []AlterAction, err error) {
	if err := b.OnlyFields(cmd, "subtype", "def", "behavior"); err != nil {
		return nil, err
	}
	given, ttl := map[string]bool{}, ttlOptions{}
	list, reset := cmd.Def.GetList().GetItems(), cmd.Subtype == pgquery.AlterTableType_AT_ResetRelOptions
	for _, item := range list {
		var action AlterAction
		def := item.GetDefElem()
		o := tableoption.Find(def.Defname)
		switch {
		case tunesHeap(def):
			action = AlterAction{Kind: tuneHeap, cmd: cmd}
			if !reset {
				b.ignoreParameter(def)
			}
		case isMisspeltParameter(def):
			err = tableParameters.unrecognized(b.Reporter, def)
		case given[def.Defname]:
			err = b.ErrorAt(sqlstate.SyntaxError, def.Location, "option %s is given twice", def.Defname)
		case def.Defnamespace != "":
			err = b.Unsupported(def.Location, "table option %s.%s", def.Defnamespace, def.Defname)
		case o != nil && isViewOption(o):
			action, err = viewOption(b.Reporter, def, reset)
		case repartitions(o) && !reset:
			action = AlterAction{Kind: setLayout, cmd: cmd, layout: def}
		case reset:
			action, err = b.resetOption(o, def, list)
		default:
			action, err = b.setOption(o, def, ttl)
		}
		if err != nil {
			return nil, err
		}
		given[def.Defname] = true
		if action.Kind != SetTTL || len(ttl) <= 1 { // One action holds all options of the TTL.
			actions = append(actions, action)
		}
	}
	return actions, nil
}

// setOption binds one entry of SET. o is nil for an unknown name.
func (b *Binder) setOption(o *tableoption.Option, def *pgquery.DefElem, ttl ttlOptions) (AlterAction, error) {
	if o == nil || o.Layout {
		return AlterAction{}, b.Unsupported(def.Location, "ALTER TABLE ... SET of the option %s", def.Defname).WithHint("%s", setHint())
	}
	switch o { // These values depend on the table, so Plan binds them.
	case tableoption.Refresh:
		return AlterAction{Kind: SetRefresh, refresh: refreshChange{def: def}}, nil
	case tableoption.SortKey:
		return AlterAction{Kind: SetSortKey, sortKey: def}, nil
	case tableoption.TTL:
		ttl[def.Defname] = def
		return AlterAction{Kind: SetTTL, ttl: &ttl}, nil
	}
	value := new(catalog.Table)
	if err := b.parseOption(o, def, value); err != nil {
		return AlterAction{}, err
	}
	return optionAction(o, value), nil
}

// resetOption binds one entry of the list of RESET. o is nil for an unknown name.
func (b *Binder) resetOption(o *tableoption.Option, def *pgquery.DefElem, list []*pgquery.Node) (AlterAction, error) {
	isTTL := func(n *pgquery.Node) bool { return n.GetDefElem().Defname == catalog.TTLOption }
	switch {
	case def.Arg != nil:
		return AlterAction{}, b.ErrorAt(sqlstate.SyntaxError, def.Location, "RESET takes no value for option %s", def.Defname)
	case o == nil || o.Layout || o.NoReset:
		return AlterAction{}, b.Unsupported(def.Location, "ALTER TABLE ... RESET of the option %s", def.Defname).WithHint("%s", resetHint())
	case o == tableoption.Refresh:
		return AlterAction{Kind: SetRefresh, refresh: refreshChange{def: def, reset: true}}, nil
	case o == tableoption.TTL && !slices.ContainsFunc(list, isTTL):
		return AlterAction{}, b.ErrorAt(sqlstate.InvalidParameter, def.Location, "option %s cannot be reset without ttl", def.Defname).
			WithHint("SET gives it another value, and RESET (ttl) turns expiry off.")
	}
	return optionAction(o, new(catalog.Table)), b.requireOptionGate(o, def)
}
