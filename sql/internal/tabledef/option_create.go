package tabledef

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/schema/tableoption"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// tableOptions has the entries of WITH that are bound only after the whole list is read. A zero value means that the
// option is absent.
type tableOptions struct {
	tablets, buckets    int
	splits, partitionBy *pgquery.DefElem
	kind                string
	ttl                 ttlOptions
	at                  map[string]int32 // the location of each entry
}

// readOptions binds the WITH clause of CREATE TABLE.
func (c *creation) readOptions() error {
	c.options.at, c.options.ttl = make(map[string]int32), ttlOptions{}
	for _, n := range c.stmt.Options {
		def := n.GetDefElem()
		if tunesHeap(def) {
			c.ignoreParameter(def)
			continue
		}
		if _, twice := c.options.at[def.Defname]; twice {
			return c.ErrorAt(sqlstate.SyntaxError, def.Location, "option %s is given twice", def.Defname)
		}
		c.options.at[def.Defname] = def.Location
		if err := c.readOption(def); err != nil {
			return err
		}
	}
	return c.setTTL(c.options.ttl)
}

func (c *creation) readOption(def *pgquery.DefElem) (err error) {
	if isMisspeltParameter(def) {
		return tableParameters.unrecognized(c.Reporter, def)
	}
	if def.Defnamespace != "" {
		return c.Unsupported(def.Location, "table option %s.%s", def.Defnamespace, def.Defname)
	}
	o := tableoption.Find(def.Defname)
	if o != nil && o.Parse != nil {
		return c.parseOption(o, def, c.table)
	}
	switch o {
	case tableoption.Tablets:
		c.options.tablets, err = c.IntOption(def, 1, maxTablets)
	case tableoption.Buckets:
		c.options.buckets, err = c.IntOption(def, 1, maxBuckets)
	case tableoption.Splits:
		c.options.splits = def
	case tableoption.PartitionBy:
		c.options.partitionBy = def
	case tableoption.PartitionKind:
		c.options.kind, _ = c.optionText(def) // partitionKind refuses an empty one
	case tableoption.TTL:
		c.options.ttl[def.Defname] = def
	default:
		return c.refuseOption(def)
	}
	return err
}

// refuseOption returns the error for an option that no table has.
func (c *creation) refuseOption(def *pgquery.DefElem) error {
	switch def.Defname {
	case catalog.RefreshOption, catalog.RefreshEveryOption, catalog.RefreshZoneOption:
		return notMaterialized(c.Reporter, def, catalog.KindTable)
	}
	e := c.Unsupported(def.Location, "table option %s", def.Defname)
	known := optionNames(isTableOption)
	if near := syntax.Suggest(def.Defname, append(known, optionNames(isMaterializedViewOption)...)); near != "" {
		return e.WithHint("Perhaps you meant %s.", near)
	}
	return e.WithHint("The options are %s.", strings.Join(known, ", "))
}

// CheckMaterializedOptions refuses the options in the WITH of a materialized view that only a table can have. The list is
// later bound as that of a table, which would accept them.
func CheckMaterializedOptions(r *syntax.Reporter, list []*pgquery.Node) error {
	for _, n := range list {
		def := n.GetDefElem()
		o := tableoption.Find(def.Defname)
		switch {
		case def.Defname == catalog.TTLOption:
			return r.ErrorAt(sqlstate.WrongObjectType, def.Location, "a materialized view cannot have a ttl").
				WithHint("Filter out the old rows in the view's query.")
		case o == nil || o.Parse == nil || o.Internal: // The code that binds or stores these has more specific errors.
		case !o.AppliesTo(catalog.KindMaterializedView):
			return r.ErrorAt(sqlstate.WrongObjectType, def.Location, "a materialized view cannot have the option %s", def.Defname)
		}
	}
	return nil
}
