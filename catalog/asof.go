package catalog

import (
	"slices"
	"time"

	"skein/internal/types/coltype"
)

// At returns a copy of t with which a scan reads the rows as of a timestamp.
func (t *Table) At(timestamp uint64) *Table {
	past := *t
	past.AsOf, past.Draft = timestamp, true
	return &past
}

// ChangesSince returns a copy of a historical table with which a scan reads the table's changes after a timestamp. The
// result has no key, because one key can change many times. Its columns are nullable, because a row may be older than a
// NOT NULL constraint.
func (t *Table) ChangesSince(timestamp uint64) *Table {
	changes := *t
	changes.ChangesAfter, changes.PrimaryKey, changes.Columns = timestamp, nil, slices.Clone(t.Columns)
	for i := range changes.Columns {
		changes.Columns[i].Nullable = true
	}
	return &changes
}

// TimeText formats a time so that AS OF SYSTEM TIME reads the same instant in every time zone.
func TimeText(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.000000+00") }

// AsOfText formats the time of AsOf, whose upper 52 bits are microseconds.
func (t *Table) AsOfText() string { return TimeText(time.UnixMicro(int64(t.AsOf >> 12))) }

// SameLabels reports whether a later version of a column has the same labels for its enum values as c.
func (c Column) SameLabels(later Column) bool {
	return !slices.ContainsFunc(EnumsOf([]Column{c}), func(was *coltype.EnumType) bool {
		now := later.Enum(ObjectID(was.Object))
		if now == nil {
			return false
		}
		renamed, _ := RenamedLabels(was.Values, now.Values)
		return len(renamed) > 0
	})
}
