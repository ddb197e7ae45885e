package cost

import (
	"math"
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/planner/internal/logical"
)

// Estimate is the estimated size of a stream of rows. It also tracks the unfiltered row
// count and the selectivity so far, so that a foreign-key join inherits the selectivity
// of its inputs. Methods return a new Estimate.
type Estimate struct {
	Rows     uint64   // number of rows
	Bytes    uint64   // size of all rows, as compressed in storage
	base     uint64   // rows before filters
	fraction float64  // selectivity of the filters
	Columns  []Column // one per output column
	measured bool     // the stored sizes of some columns are known
}

// Column holds the estimated statistics of one output column.
type Column struct {
	Distinct     uint64  // number of distinct values; 0: unknown
	atMost       uint64  // bounds Distinct after filters, or where that is unknown; 0: no bound
	speculated   bool    // the result of logical.SpeculateFunc
	outcomes     uint64  // bounds Distinct by the form of the expression; 0: no bound
	NullFraction float64 // share of NULLs, negative: unknown
	min, max     any     // nil: unknown; literal form
	width        float64 // bytes per value, by which Bytes is divided among the columns
	// sent and decoded are the bytes per value in an exchange and in memory; 0: width.
	sent, decoded float64
	// clustered says that rows with equal values lie close together in their table.
	clustered bool
	// RangedTable is the table whose tablets have different ranges of the values, or 0.
	RangedTable catalog.TableID
	// frequent are the values that many rows have, the most frequent first; nil: unknown.
	// Joins are taken to leave their shares as they are.
	frequent []frequentShare
	// place says where in stored documents the values come from.
	place place
}

// TypeWidth returns the bytes per value that are assumed without statistics.
func TypeWidth(dt arrow.DataType) float64 {
	switch t := catalog.PhysicalType(dt).(type) {
	case *coltype.NumericType:
		return numeric.WordBytes
	case *arrow.BooleanType:
		return 1
	case arrow.FixedWidthDataType:
		return float64(t.Bytes())
	}
	return 24
}

// Scan estimates an unfiltered table scan. It divides the table's bytes among the
// columns by width.
func Scan(table *catalog.Table, projection []int, stats logical.TableStats) Estimate {
	known := len(stats.Columns) == len(table.Columns)
	widths := make([]float64, len(table.Columns))
	var total, kept float64
	measured := false
	for i, c := range table.Columns {
		widths[i] = TypeWidth(c.Type)
		if known && stats.Columns[i].Width > 0 {
			widths[i] = stats.Columns[i].Width
		}
		total += widths[i]
		measured = measured || known && stats.Columns[i].StoredBytes > 0
	}
	e := Estimate{Rows: stats.Rows, base: stats.Rows, fraction: 1, Columns: make([]Column, len(projection)), measured: measured}
	for i, ordinal := range projection {
		if ordinal < 0 { // a hidden column: row ids are distinct, tablet ids are few
			kept += TypeWidth(catalog.BigInt)
			e.Columns[i] = Column{width: TypeWidth(catalog.BigInt)}
			if ordinal == logical.RowIDColumn {
				e.Columns[i].Distinct = stats.Rows
			}
			continue
		}
		kept += widths[ordinal]
		c := Column{width: widths[ordinal], NullFraction: -1}
		if known {
			s := &stats.Columns[ordinal]
			c.Distinct, c.min, c.max, c.frequent = s.Distinct, s.Min, s.Max, sharesOf(s.Frequent, stats.Rows)
			c.place.paths = s.Paths
			if len(s.Runs) > 0 {
				c.RangedTable = table.ID
			}
			if stats.Rows > 0 {
				c.NullFraction = float64(s.Nulls) / float64(stats.Rows)
				c.sent, c.decoded = widthsOf(table.Columns[ordinal].Type, s, stats.Rows)
				c.clustered = isClustered(table.Columns[ordinal].Type, s, stats.Rows)
			}
		}
		if !table.Columns[ordinal].Nullable {
			c.NullFraction = 0
		}
		if len(table.PrimaryKey) == 1 && table.PrimaryKey[0] == ordinal {
			c.Distinct = stats.Rows
		}
		e.Columns[i] = c
	}
	switch {
	case stats.Bytes == 0:
		e.Bytes = ToCount(kept * float64(stats.Rows))
	case len(projection) == len(table.Columns) || total == 0:
		e.Bytes = stats.Bytes
	default:
		e.Bytes = ToCount(float64(stats.Bytes) * kept / total)
	}
	if table.ChangesAfter != 0 && table.ChangeCount > 0 {
		return e.changes(uint64(table.ChangeCount))
	}
	return e
}

// changes estimates a number of changes of a table as a sample of its rows, so that a join
// with them is as selective as one with a filtered table.
func (e Estimate) changes(count uint64) Estimate {
	e = e.atLeast(count)
	e.Rows, e.Bytes, e.fraction = count, scaledBytes(e.Bytes, e.Rows, count), float64(count)/float64(e.Rows)
	return e
}

// Filter estimates the rows that satisfy predicate, which may be nil.
func (e Estimate) Filter(predicate logical.Expr) Estimate {
	if predicate == nil {
		return e
	}
	estimate := selectivity
	if slices.ContainsFunc(e.Columns, hasPaths) {
		estimate = selectivityWithPaths
	}
	s := estimate(predicate, e.Columns)
	e.Columns = columnsWhere(e.Columns, logical.Conjuncts(predicate))
	return e.share(s)
}

// OfRows estimates rows of which only the number and the types are known.
func OfRows(schema *arrow.Schema, rows uint64) Estimate {
	e := Estimate{Rows: rows, base: rows, fraction: 1}
	for _, f := range schema.Fields() {
		e.Columns = append(e.Columns, Column{width: TypeWidth(f.Type), NullFraction: -1})
		e.Bytes = SaturatingAdd(e.Bytes, ToCount(float64(rows)*TypeWidth(f.Type)))
	}
	return e
}

// Project estimates a projection.
func (e Estimate) Project(exprs []logical.Expr) Estimate {
	columns := make([]Column, len(exprs))
	same := len(exprs) == len(e.Columns)
	var width float64
	speculates := slices.ContainsFunc(e.Columns, func(c Column) bool { return c.speculated })
	for i, x := range exprs {
		if speculates {
			x = withOriginals(x, e.Columns)
		}
		if c, ok := x.(*logical.Column); ok {
			columns[i] = e.Columns[c.Index]
			same = same && c.Index == i
		} else if c := widened(x); c != nil {
			columns[i] = e.Columns[c.Index]
			columns[i].width, columns[i].decoded, same = TypeWidth(x.Type()), 0, false
		} else if path, known := projectedPath(x, e.Columns); known {
			columns[i], same = path, false
		} else {
			columns[i] = Column{atMost: e.combinations(x), outcomes: outcomes(x), width: TypeWidth(x.Type()), NullFraction: -1}
			columns[i].speculated, same = isSpeculation(x), false
		}
		width += columns[i].width
	}
	if !same {
		e.Bytes = ToCount(float64(e.Rows) * width * e.density())
	}
	e.Columns = columns
	return e
}

// widened is the column that an expression casts from an integer type to a wider one,
// which changes no value; nil for others.
func widened(x logical.Expr) *logical.Column {
	cast, ok := x.(*logical.Cast)
	if !ok || !arrow.IsInteger(cast.DataType.ID()) {
		return nil
	}
	c, ok := cast.Arg.(*logical.Column)
	if !ok || !arrow.IsInteger(c.DataType.ID()) || TypeWidth(c.DataType) > TypeWidth(cast.DataType) {
		return nil
	}
	return c
}

// density is the ratio of the row's real size to the sum of its columns'
// assumed widths.
func (e Estimate) density() float64 {
	var width float64
	for _, c := range e.Columns {
		width += c.width
	}
	if width == 0 || e.Rows == 0 || e.Bytes == 0 {
		return 1
	}
	return float64(e.Bytes) / (float64(e.Rows) * width)
}

// Limit estimates LIMIT and OFFSET. A negative limit means none.
func (e Estimate) Limit(limit, offset int64) Estimate {
	if limit < 0 && offset <= 0 {
		return e
	}
	rows := e.Rows - min(e.Rows, uint64(max(offset, 0)))
	if limit >= 0 {
		rows = min(rows, uint64(limit))
	}
	e.Bytes = scaledBytes(e.Bytes, e.Rows, rows)
	e.Rows, e.base, e.fraction = rows, rows, 1
	return e
}

// Bounds of the keys that a repartition keeps together. They are for keys without
// gaps between them, with which rows are spread least evenly.
const (
	mostGrainKeys = 1 << 10
	mostGrainRows = 1 << 12
)

// Grain returns how many low bits of an integer column a partitioning hash may ignore
// without causing skew. Ignoring them keeps neighbouring keys in one partition.
func (e Estimate) Grain(column, partitions int) uint {
	distinct := e.Columns[column].Distinct
	keys := min(mostGrainKeys, SaturatingMul(mostGrainRows, distinct)/max(e.base, 1), min(distinct, e.Rows)/uint64(threshold.KeyRuns.Int()*partitions))
	return uint(max(bits.Len64(keys), 1) - 1)
}

// InnerJoin estimates an inner join with r. It assumes containment if distinct counts
// are known. Otherwise it assumes a foreign key from the larger input.
func (e Estimate) InnerJoin(r Estimate, on []logical.JoinKey, residual logical.Expr) Estimate {
	out := Estimate{fraction: 1, Columns: append(append(make([]Column, 0, len(e.Columns)+len(r.Columns)), e.Columns...), r.Columns...)}
	out.measured = e.measured || r.measured
	divisor, known := 1.0, false
	for _, k := range on {
		if d := keyDomain(e, r, k); d > 0 {
			divisor *= float64(d)
			known = true
		}
	}
	var frequent []KeyFrequency
	if len(on) == 1 && known {
		frequent = MostCommonKeys(e, r, on[0])
	}
	switch {
	case len(on) == 0:
		out.Rows = SaturatingMul(e.Rows, r.Rows)
	case frequent != nil:
		out.Rows = pairedByKey(e, r, frequent, uint64(divisor))
	case known:
		if len(on) > 1 {
			// There cannot be more key combinations than rows.
			divisor = min(divisor, float64(max(min(e.base, r.base), 1)))
		}
		out.Rows = scaled(max(e.Rows, r.Rows), float64(min(e.Rows, r.Rows))/divisor)
	case comparesWithOneRow(e, r):
		out.Rows = scaled(max(e.Rows, r.Rows), defaultEqual)
	default:
		out.Rows = scaled(max(e.base, r.base), e.fraction*r.fraction)
	}
	out.base = max(e.base, r.base, out.Rows)
	if out.base > 0 {
		out.fraction = float64(out.Rows) / float64(out.base)
	}
	out.Bytes = SaturatingMul(out.Rows, e.rowBytes()+r.rowBytes())
	out = out.Filter(residual)
	if most := max(e.Rows, r.Rows); out.Rows > most && looksUpInterval(residual, len(e.Columns), len(out.Columns)) {
		return out.share(float64(most) / float64(out.Rows))
	}
	return out
}

// comparesWithOneRow reports whether a join whose keys have no statistics has one computed row, such as a maximum, on one
// side. Its keys are then no foreign key.
func comparesWithOneRow(l, r Estimate) bool {
	return l.measured && r.measured && min(l.base, r.base) == 1
}

// keyDomain returns the number of values over which both keys of a join are spread, or 0
// if that is unknown. It is usually the larger distinct count. A calendar table covers far
// more keys than the facts that refer to it, but a filter that keeps few of them asks for
// the range that the facts cover.
func keyDomain(l, r Estimate, k logical.JoinKey) uint64 {
	few, many, rows := &l.Columns[k.Left], r.Columns[k.Right].Distinct, r.Rows
	if few.Distinct > many {
		few, many, rows = &r.Columns[k.Right], few.Distinct, l.Rows
	}
	low, known := few.min.(int64)
	high, also := few.max.(int64)
	if span := uint64(high-low) + 1; known && also && span > 0 && max(span, rows) <= many/16 {
		return max(span, rows)
	}
	return many
}

// Join estimates a join of any kind with r.
func (e Estimate) Join(kind logical.JoinKind, r Estimate, on []logical.JoinKey, residual logical.Expr) Estimate {
	inner := e.InnerJoin(r, on, residual)
	if kind != logical.InnerJoin && residual != nil { // rows are kept for which it is not true
		inner.Columns = slices.Concat(e.Columns, r.Columns)
	}
	switch kind {
	case logical.SemiJoin, logical.AntiJoin:
		share := e.matchedShare(r, on, residual, inner)
		if kind == logical.AntiJoin {
			share = max(1-share, 0.05)
		}
		return e.share(share)
	case logical.MarkJoin:
		out := e
		out.Columns = append(append([]Column(nil), e.Columns...), Column{Distinct: 3, NullFraction: -1, width: 1})
		return out
	case logical.LeftJoin:
		return inner.atLeast(e.Rows)
	case logical.SingleJoin:
		return inner.atLeast(e.Rows).Limit(int64(min(e.Rows, math.MaxInt64)), 0)
	case logical.RightJoin:
		return inner.atLeast(r.Rows)
	case logical.FullJoin:
		return inner.atLeast(SaturatingAdd(e.Rows, r.Rows) / 2).atLeast(e.Rows).atLeast(r.Rows)
	}
	return inner
}

// matchedShare is the share of e's rows that have a match in r.
func (e Estimate) matchedShare(r Estimate, on []logical.JoinKey, residual logical.Expr, inner Estimate) float64 {
	if len(on) == 0 && residual == nil {
		if r.Rows == 0 {
			return 0
		}
		return 1
	}
	share := 0.5
	for _, k := range on {
		left, right := e.Columns[k.Left].Distinct, min(r.Columns[k.Right].Distinct, r.Rows)
		if left == 0 {
			continue
		}
		if right == 0 {
			right = r.Rows
		}
		share = min(share, float64(right)/float64(left))
	}
	if e.Rows > 0 {
		share = min(share, float64(inner.Rows)/float64(e.Rows))
	}
	return clampShare(share)
}

// share keeps a share of the rows.
func (e Estimate) share(s float64) Estimate {
	rows := scaled(e.Rows, s)
	e.Bytes = scaledBytes(e.Bytes, e.Rows, rows)
	e.Rows = rows
	e.fraction *= s
	return e
}

// atLeast raises the row estimate to a minimum.
func (e Estimate) atLeast(rows uint64) Estimate {
	if e.Rows >= rows {
		return e
	}
	if e.Rows == 0 {
		var width float64
		for _, c := range e.Columns {
			width += c.width
		}
		e.Bytes = ToCount(width * float64(rows))
	} else {
		e.Bytes = scaledBytes(e.Bytes, e.Rows, rows)
	}
	e.Rows, e.base, e.fraction = rows, max(e.base, rows), 1
	return e
}

// Union estimates UNION ALL.
func Union(branches []Estimate) Estimate {
	out := branches[0]
	out.Columns = append([]Column(nil), out.Columns...)
	for _, b := range branches[1:] {
		out.Rows, out.Bytes = SaturatingAdd(out.Rows, b.Rows), SaturatingAdd(out.Bytes, b.Bytes)
		out.measured = out.measured || b.measured
		for i := range out.Columns {
			c, d := &out.Columns[i], &b.Columns[i]
			c.atMost = SaturatingAdd(c.values(), d.values()) * min(c.values(), d.values(), 1)
			c.Distinct = max(c.Distinct, d.Distinct)
			c.sent, c.decoded = max(c.SentWidth(), d.SentWidth()), max(c.decodedWidth(), d.decodedWidth())
			c.min, c.max, c.NullFraction, c.place = nil, nil, -1, place{}
		}
	}
	for i := range out.Columns {
		out.Columns[i].frequent = unionFrequent(branches, i, out.Rows)
	}
	out.base, out.fraction = out.Rows, 1
	return out
}

// Window estimates the rows with one more column per call.
func (e Estimate) Window(calls []logical.WindowCall) Estimate {
	perRow := e.rowBytes()
	e.Columns = append([]Column(nil), e.Columns...)
	for _, c := range calls {
		w := TypeWidth(c.DataType)
		perRow += uint64(w)
		e.Columns = append(e.Columns, Column{width: w, NullFraction: -1})
	}
	e.Bytes = SaturatingMul(e.Rows, perRow)
	return e
}

// OnlySizesKnown reports whether a join is an equi-join of unfiltered inputs without key
// statistics.
func OnlySizesKnown(l, r Estimate, on []logical.JoinKey, residual logical.Expr) bool {
	if residual != nil || len(on) == 0 || l.fraction != 1 || r.fraction != 1 || comparesWithOneRow(l, r) {
		return false
	}
	for _, k := range on {
		if l.Columns[k.Left].Distinct > 0 || r.Columns[k.Right].Distinct > 0 {
			return false
		}
	}
	return true
}

func (e Estimate) rowBytes() uint64 {
	if e.Rows == 0 {
		return 0
	}
	return CeilDiv(e.Bytes, e.Rows)
}

// scaledBytes scales a byte estimate from rows to newRows.
func scaledBytes(bytes, rows, newRows uint64) uint64 {
	if rows == 0 {
		return 0
	}
	return SaturatingMul(bytes, newRows) / rows
}

// scaled is the share s of n, at least 1 for a non-empty n.
func scaled(n uint64, s float64) uint64 {
	if n == 0 {
		return 0
	}
	return max(ToCount(math.Ceil(float64(n)*s)), 1)
}

// CeilDiv returns a/b rounded up, or a if b is 0.
func CeilDiv(a, b uint64) uint64 {
	if b == 0 {
		return a
	}
	return a/b + min(a%b, 1)
}

// SaturatingMul returns a * b, or the largest uint64 on overflow.
func SaturatingMul(a, b uint64) uint64 {
	if a != 0 && b > math.MaxUint64/a {
		return math.MaxUint64
	}
	return a * b
}

// SaturatingAdd returns a + b, or the largest uint64 on overflow.
func SaturatingAdd(a, b uint64) uint64 {
	if a > math.MaxUint64-b {
		return math.MaxUint64
	}
	return a + b
}

// ToCount converts f to a count. It clamps f to the range of uint64 and maps NaN to 0.
func ToCount(f float64) uint64 {
	switch {
	case !(f > 0):
		return 0
	case f >= math.MaxUint64:
		return math.MaxUint64
	}
	return uint64(f)
}

// Estimator estimates the nodes of one tree. It caches table statistics.
type Estimator struct {
	metadata logical.Metadata // nil: nothing is known
	tables   map[catalog.TableID]logical.TableStats
	commons  map[logical.CommonID]Estimate // and working tables

	// Scan, if set, estimates the scans of tables. Rows, if set, receives the rows of each node that is estimated.
	Scan func(*logical.Scan, logical.TableStats) (Estimate, error)
	Rows map[logical.Node]uint64
}

// NewEstimator returns an Estimator. metadata may be nil if there are no statistics.
func NewEstimator(metadata logical.Metadata) *Estimator {
	return &Estimator{metadata: metadata, tables: make(map[catalog.TableID]logical.TableStats), commons: make(map[logical.CommonID]Estimate)}
}

func (s *Estimator) stats(table *catalog.Table) (logical.TableStats, error) {
	if s.metadata == nil {
		return logical.TableStats{}, nil
	}
	if table.AsOf != 0 { // A historical read has other rows, and may have other columns, than the current table.
		return s.metadata.TableStats(table)
	}
	if known, ok := s.tables[table.ID]; ok {
		return known, nil
	}
	stats, err := s.metadata.TableStats(table)
	if err == nil {
		s.tables[table.ID] = stats
	}
	return stats, err
}

// Estimate estimates the output of a subtree.
func (s *Estimator) Estimate(n logical.Node) (Estimate, error) {
	e, err := s.estimate(n)
	if s.Rows != nil {
		s.Rows[n] = e.Rows
	}
	return e, err
}

func (s *Estimator) estimate(n logical.Node) (Estimate, error) {
	switch n := n.(type) {
	case *logical.Scan:
		if n.Files != nil {
			return Scan(n.Table, n.Projection, n.Files.Stats).Filter(n.Filter), nil
		}
		stats, err := s.stats(n.Table)
		if err != nil {
			return Estimate{}, err
		}
		if s.Scan != nil {
			return s.Scan(n, stats)
		}
		return Scan(n.Table, n.Projection, stats).Filter(n.Filter), nil
	case *logical.Values:
		return Values(n), nil
	case *logical.Join:
		left, err := s.Estimate(n.Left)
		if err != nil {
			return Estimate{}, err
		}
		right, err := s.Estimate(n.Right)
		if err != nil {
			return Estimate{}, err
		}
		if n.Nearest != nil {
			return left.NearestJoin(n, right), nil
		}
		return left.Join(n.Kind, right, n.On, n.Residual), nil
	case *logical.NearestJoin:
		return s.Estimate(n.Join())
	case *logical.Union:
		branches := make([]Estimate, len(n.Branches))
		for i, b := range n.Branches {
			var err error
			branches[i], err = s.Estimate(b)
			if err != nil {
				return Estimate{}, err
			}
		}
		return Union(branches), nil
	case *logical.With:
		if err := s.AddCTEs(n); err != nil {
			return Estimate{}, err
		}
		return s.Estimate(n.Main)
	case *logical.CommonScan:
		return s.commons[n.ID].selected(n), nil
	case *logical.Recursive:
		seed, err := s.Estimate(n.Seed)
		return seed.Recursive(n.Fields), err
	case *logical.WorkingScan:
		if known, ok := s.commons[n.ID]; ok {
			return known, nil
		}
		return Estimate{}.Recursive(n.Fields), nil
	}
	inputs := n.Inputs()
	if len(inputs) != 1 {
		return Estimate{}, logical.Invalidf("%T cannot be estimated", n)
	}
	in, err := s.Estimate(inputs[0])
	if err != nil {
		return Estimate{}, err
	}
	switch n := n.(type) {
	case *logical.Filter:
		return in.Filter(n.Predicate), nil
	case *logical.Project:
		return in.Project(n.Exprs), nil
	case *logical.Aggregate:
		return in.Aggregate(n.GroupBy, n.Calls), nil
	case *logical.Barrier:
		return in, nil
	case *logical.Unnest:
		return in.Unnest(n), nil
	case *logical.Window:
		return in.Ranked(n), nil
	case *logical.Sort:
		return in.Limit(n.Limit, 0), nil
	case *logical.Limit:
		return in.Limit(n.Limit, n.Offset), nil
	}
	return Estimate{}, logical.Invalidf("%T cannot be estimated", n)
}

// Values estimates a VALUES list.
func Values(n *logical.Values) Estimate {
	rows := uint64(len(n.Rows))
	est := Estimate{Rows: rows, base: rows, fraction: 1}
	var width float64
	for _, f := range n.Fields.Fields() {
		w := TypeWidth(f.Type)
		est.Columns = append(est.Columns, Column{Distinct: rows, NullFraction: -1, width: w})
		width += w
	}
	est.Bytes = ToCount(float64(rows) * width)
	return est
}

// selected is the estimate of a common table's columns that a scan reads.
func (e Estimate) selected(n *logical.CommonScan) Estimate {
	exprs := make([]logical.Expr, len(n.Columns))
	fields := n.Fields.Fields()
	for i, c := range n.Columns {
		exprs[i] = logical.ColumnAt(fields, c)
	}
	if len(e.Columns) != len(fields) {
		e = Estimate{}.Recursive(n.Fields)
	}
	return e.Project(exprs)
}

// assumedIterations is the assumed ratio of a recursive CTE's rows to those of its seed.
const assumedIterations = 10

// Recursive estimates the output of a recursive query whose seed is e.
func (e Estimate) Recursive(schema *arrow.Schema) Estimate {
	out := Estimate{Rows: max(SaturatingMul(e.Rows, assumedIterations), assumedIterations), fraction: 1}
	out.base = out.Rows
	var width float64
	for _, f := range schema.Fields() {
		w := TypeWidth(f.Type)
		out.Columns = append(out.Columns, Column{NullFraction: -1, width: w})
		width += w
	}
	out.Bytes = ToCount(float64(out.Rows) * width)
	return out
}

// SetCTE records the estimate of a shared subplan or a working table.
func (s *Estimator) SetCTE(id logical.CommonID, e Estimate) { s.commons[id] = e }

// AddCTEs estimates and records the shared subplans of root, if root is a With.
func (s *Estimator) AddCTEs(root logical.Node) error {
	w, ok := root.(*logical.With)
	if !ok {
		return nil
	}
	for _, c := range w.Commons {
		est, err := s.Estimate(c.Input)
		if err != nil {
			return err
		}
		s.commons[c.ID] = est
	}
	return nil
}
