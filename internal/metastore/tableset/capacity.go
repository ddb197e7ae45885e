package tableset

import (
	"encoding/json"
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/recordset"
	"skein/sqlstate"
)

// MaxBytes takes the place of metastore.MaxTableBytes once the gate compat.LargeCatalogs is open.
const MaxBytes = 256 << 20

// totals are sums over the records. History has bounds of its own, so the retired tables count apart.
type totals struct {
	tables, bytes, retiredBytes int
	estimated                   int // records
}

// count adds a record, which may be nil, to the totals n times.
func count(s *Set, r *Record, n int) {
	if r == nil {
		return
	}
	if r.Retired != nil {
		s.totals.retiredBytes += n * (r.Size + r.RetirementSize)
		return
	}
	s.totals.bytes += n * r.Size
	if r.estimated {
		s.totals.estimated += n
	}
	if r.Table.Kind() != catalog.KindView {
		s.totals.tables += n
	}
	if r.IsActive() {
		s.load.Add(r.Table, n)
	}
}

// RetiredBytes returns the size of all retired tables.
func (s *Set) RetiredBytes() int { return s.totals.retiredBytes }

func limitOf(s *Set) int {
	if s.cluster().Open(compat.LargeCatalogs) {
		return MaxBytes
	}
	return metastore.MaxTableBytes
}

// CheckCapacity refuses a new table once the descriptors exceed their limit.
func (s *Set) CheckCapacity() *sqlstate.Error {
	if s.measureNearLimit(); s.totals.bytes < limitOf(s) {
		return nil
	}
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the description of all %d tables takes %d MiB, at most %d are possible", s.totals.tables, s.totals.bytes>>20, limitOf(s)>>20).
		WithHint("Drop tables that are not needed, or make them with fewer tablets.")
}

// CheckGrowth refuses further bytes in a table once the descriptors exceed twice their limit.
func (s *Set) CheckGrowth(bytes int) error {
	if s.measureNearLimit(); s.totals.bytes+bytes <= 2*limitOf(s) {
		return nil
	}
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "with the new column the description of all tables would exceed %d MiB", 2*limitOf(s)>>20).
		WithHint("Drop tables or columns that are not needed, or use shorter defaults.")
}

// measureNearLimit replaces the estimates once they could decide CheckCapacity, on which all replicas must agree.
func (s *Set) measureNearLimit() {
	if s.totals.estimated == 0 || s.totals.bytes < limitOf(s) {
		return
	}
	for _, in := range []*recordset.Set[catalog.TableID, *Record]{s.byID, s.views} {
		for _, old := range slices.Collect(in.All()) {
			if r := *old; r.estimated {
				r.measure()
				s.replace(in, r.Table.ID, &r)
			}
		}
	}
}

// measure sets the sizes by encoding the parts. The stored record's size would not do, because releases encode a
// table differently.
func (r *Record) measure() {
	r.Size, r.HistorySize, r.RetirementSize, r.estimated = encodedSize(r.Table), encodedSize(r.History), encodedSize(r.Retired), false
}

// estimate spares a start the encoding of a table, for which no release needs twice the bytes of another.
func (r *Record) estimate(stored int) {
	if r.Retired != nil {
		r.measure()
		return
	}
	r.Size, r.estimated = 2*stored, true
	if r.History != nil {
		r.HistorySize = encodedSize(r.History)
	}
}

// encodedSize is the length of a value's JSON, or 0 if its record cannot be written.
func encodedSize(v any) int {
	encoded, _ := json.Marshal(v)
	return len(encoded)
}
