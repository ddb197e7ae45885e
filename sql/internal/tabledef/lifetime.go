package tabledef

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/exec"
	"skein/internal/exec/scalar/casts"
	"skein/internal/schema/tableoption"
	"skein/sqlstate"
)

// Upper bounds of durations, in days.
const (
	maxRetentionDays = 3650
	maxTTLDays       = 365_000
)

// parseDuration reads the text of an interval, which includes short forms such as 1h30m.
// Its error continues a sentence about the option.
func parseDuration(text string, maxDays int) (arrow.MonthDayNanoInterval, error) {
	iv, err := casts.ParseInterval([]byte(text), casts.Units["second"], false)
	number, notNumber := strconv.ParseFloat(strings.TrimSpace(text), 64)
	switch {
	case err != nil || notNumber == nil && number != 0:
		return iv, errors.New("it takes a duration with a unit, such as '30 days' or '10m'")
	case iv.Months < 0 || iv.Days < 0 || iv.Nanoseconds < 0:
		return iv, errors.New("no part of it may be negative")
	case float64(wholeDays(iv))+time.Duration(iv.Nanoseconds).Hours()/24 > float64(maxDays):
		return iv, errors.New("the limit is " + strconv.Itoa(maxDays/365) + " years")
	}
	return iv, nil
}

// wholeDays counts a year as 365 days, and a further month as 30.
func wholeDays(iv arrow.MonthDayNanoInterval) int64 {
	return int64(iv.Months/12)*365 + int64(iv.Months%12)*30 + int64(iv.Days)
}

// ParseRetention reads a value of history_retention. Its error continues a sentence about the value.
func ParseRetention(text string) (time.Duration, error) {
	iv, err := parseDuration(text, maxRetentionDays)
	return time.Duration(wholeDays(iv))*24*time.Hour + time.Duration(iv.Nanoseconds), err
}

// ttlOptions are the options ttl, ttl_column and ttl_time_zone of one list, by name.
type ttlOptions map[string]*pgquery.DefElem

// setTTL applies options to the table's TTL. What they leave out stays as it is.
func (c *creation) setTTL(given ttlOptions) error {
	first := cmp.Or(given[catalog.TTLOption], given[catalog.TTLColumnOption], given[catalog.TTLZoneOption])
	t := c.table
	switch {
	case first == nil:
		return nil
	case t.View != nil:
		return c.ErrorAt(sqlstate.WrongObjectType, first.Location, "%s is a %s, and only a table can have a ttl", t.QualifiedName(), t.Kind())
	case t.Temporary != nil || t.Schema == "":
		return c.Unsupported(first.Location, "a ttl on a temporary table").WithHint("Its rows end with the session. DELETE removes them earlier.")
	case t.TTL == nil && first.Defname != catalog.TTLOption:
		return c.ErrorAt(sqlstate.InvalidParameter, first.Location, "option %s needs the option ttl", first.Defname).WithHint("Add one, such as ttl = '30 days'.")
	}
	ttl := *cmp.Or(t.TTL, &catalog.TTL{Zone: c.session.Zone})
	for _, name := range tableoption.TTL.Names() {
		if def := given[name]; def != nil {
			if err := c.readTTLOption(&ttl, def); err != nil {
				return err
			}
		}
	}
	if ttl.Zone == "UTC" {
		ttl.Zone = ""
	}
	var err error
	if ttl.Column == 0 {
		ttl.Column, err = c.onlyTimeColumn(first.Location)
	}
	t.TTL = &ttl
	return err
}

func (c *creation) readTTLOption(ttl *catalog.TTL, def *pgquery.DefElem) error {
	text, err := c.optionText(def)
	if err != nil {
		return err
	}
	switch def.Defname {
	case catalog.TTLOption:
		iv, err := parseDuration(text, maxTTLDays)
		if err == nil && iv == (arrow.MonthDayNanoInterval{}) {
			err = errors.New("it must be above zero; RESET (ttl) turns expiry off")
		}
		if err != nil {
			return c.badOption(def, text, err)
		}
		ttl.Months, ttl.Days, ttl.Nanos = iv.Months, iv.Days, iv.Nanoseconds
	case catalog.TTLColumnOption:
		at := c.table.Column(text)
		if at < 0 {
			if at, err = c.ordinal(text, def.Location); err != nil {
				return err
			}
		}
		if column := &c.table.Columns[at]; !catalog.CanExpireBy(column.Type) {
			return c.ErrorAt(sqlstate.DatatypeMismatch, def.Location, "ttl_column %q has the type %s, but must be a timestamp or a date", column.Name, catalog.TypeName(column.Type))
		}
		ttl.Column = c.table.ColumnID(at)
	case catalog.TTLZoneOption:
		ttl.Zone, err = exec.CheckZone(text)
		if err != nil {
			return c.WithLocation(err, def.Location)
		}
	}
	return nil
}

// onlyTimeColumn returns the id of the column that a ttl without ttl_column applies to.
func (c *creation) onlyTimeColumn(location int32) (id int, err error) {
	var names []string
	for i, column := range c.table.Columns {
		if catalog.CanExpireBy(column.Type) {
			id, names = c.table.ColumnID(i), append(names, catalog.QuoteIdent(column.Name))
		}
	}
	switch len(names) {
	case 0:
		return 0, c.ErrorAt(sqlstate.InvalidTableDefinition, location, "option ttl needs a timestamp or date column, and table %q has none", c.table.Name).
			WithHint("Add one, such as created_at timestamptz DEFAULT now().")
	case 1:
		return id, nil
	}
	return 0, c.ErrorAt(sqlstate.InvalidTableDefinition, location, "option ttl needs ttl_column, because table %q has several timestamp or date columns", c.table.Name).
		WithHint("Set ttl_column to one of %s.", strings.Join(names, ", "))
}

// alterTTL applies a SET or RESET of the TTL. A SET is postponed until the statement's new columns exist.
func (a *alterer) alterTTL(given *ttlOptions) {
	a.namesTTLZone = a.namesTTLZone || given == nil || (*given)[catalog.TTLZoneOption] != nil
	a.later = append(a.later, func() error {
		if given == nil {
			a.table.TTL = nil
			return nil
		}
		return a.setTTL(*given)
	})
}

// finishTTL checks that the ttl still has its column, and adds the action that changes the ttl.
func (a *alterer) finishTTL() error {
	t := a.table
	if t.TTL != nil {
		switch at := t.ColumnByID(t.TTL.Column); {
		case at < 0 && a.plan.Cascade:
			t.TTL = nil
		case at < 0:
			return a.columnError(sqlstate.DependentObjects, a.old.Columns[a.old.ColumnByID(t.TTL.Column)].Name, "cannot be dropped because the table's ttl reads it").
				WithHint("Use RESET (ttl) first, or CASCADE to end expiry too.")
		case !catalog.CanExpireBy(t.Columns[at].Type):
			return a.columnError(sqlstate.DatatypeMismatch, t.Columns[at].Name, "must stay a timestamp or a date because the table's ttl reads it").
				WithHint("Use RESET (ttl) first.")
		}
	}
	if err := a.preserveExpiry(); err != nil {
		return err
	}
	if t.TTL != a.old.TTL {
		a.needs(ByDefinition) // The column's id belongs to this version of the table.
		a.plan.Actions = append(a.plan.Actions, AlterAction{Kind: SetTTL, TTL: t.TTL})
	}
	return nil
}
