package tabledef

import (
	"cmp"
	"fmt"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/exec/scalar/casts"
	"skein/planner"
	"skein/sqlstate"
)

// isLocalTime reports whether the values of a ttl's column are read in the ttl's time zone.
func isLocalTime(dt arrow.DataType) bool {
	timestamp, ok := dt.(*arrow.TimestampType)
	return !ok || timestamp.TimeZone == ""
}

// westernZone returns whichever of two zones maps a local time to the later instant, summed over summer and winter. It
// returns a if they tie. "" is UTC.
func westernZone(a, b string) string {
	ahead := func(name string) int64 {
		zone, err := casts.NewZone(cmp.Or(name, "UTC"))
		if err != nil { // Both were checked when they were set.
			return casts.MaxZoneOffset
		}
		now := time.Now()
		return zone.Ahead(now.Unix()) + zone.Ahead(now.AddDate(0, 6, 0).Unix())
	}
	switch {
	case ahead(b) >= ahead(a):
		return a
	case b == "UTC":
		return ""
	}
	return b
}

// preserveExpiry ensures that changing the column or the type of a TTL makes no row expire earlier, unless the statement
// names the time zone.
func (a *alterer) preserveExpiry() error {
	was, ttl := a.old.TTL, a.table.TTL
	if was == nil || ttl == nil || a.namesTTLZone {
		return nil
	}
	at := a.old.ColumnByID(was.Column)
	before, column := &a.old.Columns[at], &a.table.Columns[a.table.ColumnByID(ttl.Column)]
	// The conversion produces local times in the session's zone, and other writers may still use the former zone.
	if isLocalTime(column.Type) && (ttl.Column != was.Column || !isLocalTime(before.Type)) {
		if zone := westernZone(ttl.Zone, a.session.Zone); zone != ttl.Zone {
			ttl = new(*ttl)
			ttl.Zone, a.table.TTL = zone, ttl
		}
	}
	converted := a.plan.values[ttl.Column]
	if ttl.Column != was.Column || converted == nil {
		return nil
	}
	if column.Generated != "" {
		var err error
		if converted, err = a.generatedValue(column); err != nil {
			return err
		}
	}
	pair := &catalog.Table{Name: a.old.Name, Columns: []catalog.Column{{Name: "a", Type: before.Type, Nullable: true}, {Name: "b", Type: column.Type, Nullable: true}}}
	// A lower precision may take off a fraction of a second.
	ages := fmt.Sprintf("%s + interval '1 second' >= %s", instantSQL("b", column.Type, ttl.Zone), instantSQL("a", before.Type, was.Zone))
	older, err := Violates(a.scalar.Ctx, pair, catalog.Check{Expr: ages})
	a.plan.aging = &aging{
		values: []planner.Expr{planner.ColumnOf(a.old.ArrowSchema(), at), converted}, older: older,
		failure: a.columnError(sqlstate.ObjectNotInState, column.Name, "would make rows expire earlier under the table's ttl, which reads it in time zone %s", cmp.Or(ttl.Zone, "UTC")).
			WithHint("Convert the values in that zone, and a date to the end of its day. To accept the new ages, add SET (ttl_time_zone = ...) to the statement."),
	}
	return err
}

// generatedValue returns the new value of a generated column, over the old columns.
func (a *alterer) generatedValue(column *catalog.Column) (planner.Expr, error) {
	value, err := Generated(a.scalar.Ctx, a.table, column)
	if err != nil {
		return nil, err
	}
	return planner.MapColumns(value, func(read *planner.Column) planner.Expr {
		c := &a.table.Columns[read.Index]
		if converted := a.plan.values[c.ID]; converted != nil {
			return converted
		}
		if at := a.old.ColumnByID(c.ID); at >= 0 {
			return planner.ColumnOf(a.old.ArrowSchema(), at)
		}
		return &planner.Literal{DataType: c.Type} // Its sequence does not exist yet.
	}), nil
}

// aging finds the rows that would expire earlier after a conversion of the TTL's column.
type aging struct {
	values  []planner.Expr // the old and the new value, over the old columns
	older   planner.Expr   // a predicate over those two values
	failure *sqlstate.Error
}

// instantSQL returns the expression for the instant from which a ttl counts the age of a value.
func instantSQL(column string, dt arrow.DataType, zone string) string {
	switch {
	case !isLocalTime(dt):
		return "CAST(" + column + " AS timestamptz)"
	case dt.ID() == arrow.DATE32:
		column += " + 1"
	}
	return fmt.Sprintf("(CAST(%s AS timestamp) AT TIME ZONE %s)", column, sqllex.QuoteString(cmp.Or(zone, "UTC")))
}
