package tableoption

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/sqlstate"
)

// TTL says when the rows of a table expire.
var TTL = &Option{
	Name:  catalog.TTLOption,
	Parts: []string{catalog.TTLColumnOption, catalog.TTLZoneOption},
	For:   Tables,
	Check: checkTTL,
	Print: printTTL,
	Copy:  func(to, from *catalog.Table) { to.TTL = from.TTL },
	Renumber: func(t *catalog.Table, newID func(int) int) {
		if t.TTL != nil {
			t.TTL = new(*t.TTL)
			t.TTL.Column = newID(t.TTL.Column)
		}
	},
	ChangesRows: true,
	Sample:      Sample{With: "ttl = '30 days', ttl_column = 'at', ttl_time_zone = 'Asia/Tokyo'"},
}

func checkTTL(t *catalog.Table) *sqlstate.Error {
	if t.TTL == nil {
		return nil
	}
	if at := t.ColumnByID(t.TTL.Column); at < 0 || !catalog.CanExpireBy(t.Columns[at].Type) {
		return sqlstate.New(sqlstate.InvalidTableDefinition, "the ttl of table %s needs its timestamp or date column", t.QualifiedName())
	}
	return nil
}

func printTTL(t *catalog.Table) []Entry {
	if t.TTL == nil {
		return nil
	}
	entries := []Entry{
		text(catalog.TTLOption, formatDuration(t.TTL.Interval())),
		text(catalog.TTLColumnOption, t.Columns[t.ColumnByID(t.TTL.Column)].Name),
	}
	if t.TTL.Zone != "" {
		entries = append(entries, text(catalog.TTLZoneOption, t.TTL.Zone))
	}
	return entries
}

// ImpliedZone returns the entry that names UTC for a TTL that reads local times. Without it, the statement would take
// the zone of its session, and rows could expire early.
func ImpliedZone(t *catalog.Table) []Entry {
	if t.TTL == nil || t.TTL.Zone != "" {
		return nil
	}
	if timestamp, ok := t.Columns[t.ColumnByID(t.TTL.Column)].Type.(*arrow.TimestampType); ok && timestamp.TimeZone != "" {
		return nil
	}
	return []Entry{text(catalog.TTLZoneOption, "UTC")}
}
