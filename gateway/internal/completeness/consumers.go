package completeness

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/constraint"
	"skein/gateway/system"
	"skein/internal/base/consumername"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/internal/proto/staging"
	"skein/internal/types/coltype"
	"skein/planner"
)

const (
	// maxPastOrigins bounds the restores of a table that the search for its offsets looks behind.
	maxPastOrigins = 16
	// maxBindings bounds the different bindings that are kept of one table of offsets. Consumers write a single one.
	maxBindings = 64
)

// Offsets maps the lineage of each table that has a consumer to that of its table of offsets.
type Offsets map[catalog.TableID]catalog.TableID

// consumers finds and reads the tables of offsets.
type consumers struct {
	Config
	found      Offsets
	candidates []*catalog.Table // set by listCandidates
	listed     bool
	times      map[catalog.TableID]timesByBinding
	origins    map[catalog.TableID][]int64
}

func newConsumers(cfg Config) consumers {
	return consumers{Config: cfg, found: Offsets{}, times: map[catalog.TableID]timesByBinding{}, origins: map[catalog.TableID][]int64{}}
}

// timesByBinding has the earliest current_as_of of some offsets in microseconds, with 0 for NULL. A binding is the
// difference between the origins of a table and its offsets.
type timesByBinding map[int64]int64

// of returns how far a table has the records of all its Kafka partitions.
func (c *consumers) of(ctx context.Context, t *catalog.Table) (system.Feed, error) {
	offsets, err := c.find(ctx, t)
	if offsets == nil {
		return system.Feed{}, err
	}
	c.found[c.Meta.Lineage(t)] = c.Meta.Lineage(offsets)
	times, err := c.read(ctx, offsets)
	if err != nil {
		return system.Feed{}, err
	}
	feed := system.Feed{Table: t, Kind: system.FedByConsumer, Name: offsets.QualifiedName(), Count: 1}
	if len(times) == 0 {
		return feed, nil
	}
	earliest, wanted := int64(coltype.InfiniteTimestamp), t.OriginIn(c.Meta.ClusterID)-offsets.OriginIn(c.Meta.ClusterID)
	for binding, until := range times {
		switch {
		case until == coltype.InfiniteTimestamp: // A retired topic has no more rows in any case.
		case binding != wanted && bindingColumn(offsets) >= 0: // One table was restored without the other.
			return feed, nil
		default:
			earliest = min(earliest, until)
		}
	}
	if earliest == coltype.InfiniteTimestamp {
		return system.Feed{}, nil
	}
	feed.Until = time.UnixMicro(earliest)
	return feed, nil
}

// find returns the offsets of a table by their name, by Known, or else by their rows. A user renames the two tables one
// by one, and Known cannot be the only link between them, because a crash or a restore can lose it.
func (c *consumers) find(ctx context.Context, t *catalog.Table) (*catalog.Table, error) {
	if named, ok := c.Meta.TableNamed(t.Schema, consumername.Companion(t.Name, consumername.OffsetsPrefix, "")); ok && c.holdsBack(named, t) {
		return named, nil
	}
	if known := c.known(t); known != nil && c.holdsBack(known, t) {
		return known, nil
	}
	for _, offsets := range c.listCandidates() {
		if !c.holdsBack(offsets, t) {
			continue
		}
		times, err := c.read(ctx, offsets)
		if err != nil {
			return nil, err
		}
		if c.wereWrittenFor(t, offsets, times) {
			return offsets, nil
		}
	}
	return nil, nil
}

func (c *consumers) known(t *catalog.Table) *catalog.Table {
	lineage, known := c.Known[c.Meta.Lineage(t)]
	if !known {
		return nil
	}
	tables := metastore.TablesOfLineage(c.Meta, lineage)
	if len(tables) == 0 {
		return nil
	}
	return metastore.VisibleTable(c.Meta, tables[0].ID)
}

// listCandidates returns the tables of offsets that may belong to a table of another name.
func (c *consumers) listCandidates() []*catalog.Table {
	if c.listed {
		return c.candidates
	}
	c.listed = true
	for _, offsets := range c.Meta.Tables {
		if bindingColumn(offsets) < 0 || asOfColumn(offsets) < 0 || staging.IsSchema(offsets.Schema) || offsets.Temporary != nil {
			continue
		}
		name, prefixed := strings.CutPrefix(offsets.Name, consumername.OffsetsPrefix)
		if _, exists := c.Meta.TableNamed(offsets.Schema, name); c.Thorough || !prefixed || !exists {
			c.candidates = append(c.candidates, offsets)
		}
	}
	return c.candidates
}

// wereWrittenFor reports whether a consumer of t has written some offsets, also before a restore of either table.
func (c *consumers) wereWrittenFor(t, offsets *catalog.Table, times timesByBinding) bool {
	ofOffsets := c.pastOrigins(offsets)
	for _, ofTable := range c.pastOrigins(t) {
		for binding := range times {
			if slices.Contains(ofOffsets, ofTable-binding) {
				return true
			}
		}
	}
	return false
}

// pastOrigins returns the present origin of a table, and then the latest ones in its history.
func (c *consumers) pastOrigins(t *catalog.Table) []int64 {
	if origins, ok := c.origins[t.ID]; ok {
		return origins
	}
	origins := []int64{t.OriginIn(c.Meta.ClusterID)}
	for _, former := range slices.Backward(metastore.TablesOfLineage(c.Meta, c.Meta.Lineage(t))) {
		if origin := former.OriginIn(c.Meta.ClusterID); len(origins) < maxPastOrigins && !slices.Contains(origins, origin) {
			origins = append(origins, origin)
		}
	}
	c.origins[t.ID] = origins
	return origins
}

// holdsBack reports whether some offsets count. Only a writer of the table can hold a rollup back.
func (c *consumers) holdsBack(offsets, t *catalog.Table) bool {
	return asOfColumn(offsets) >= 0 && c.Meta.AccessOf(offsets.ACL.OwnerName()).Table(t, privilege.Insert) == nil
}

func (c *consumers) read(ctx context.Context, offsets *catalog.Table) (timesByBinding, error) {
	if times, ok := c.times[offsets.ID]; ok {
		return times, nil
	}
	times := timesByBinding{}
	err := c.Query(ctx, selectTimes(offsets), constraint.Read{}, func(b *columnar.Batch) error {
		b, err := batchutil.Compact(b)
		if err != nil {
			return err
		}
		for row := range b.Len {
			times.add(columnar.Values[int64](b.Cols[0])[row], columnar.Values[int64](b.Cols[1])[row])
		}
		return nil
	})
	c.times[offsets.ID] = times
	return times, err
}

func (times timesByBinding) add(binding, until int64) {
	if _, known := times[binding]; !known && len(times) >= maxBindings {
		binding = 0 // It matches no table.
	}
	if former, known := times[binding]; !known || until < former {
		times[binding] = until
	}
}

// selectTimes returns the query for the binding and the current_as_of of each row of offsets, with 0 for NULL.
func selectTimes(offsets *catalog.Table) planner.Node {
	scan := &planner.Scan{Table: offsets, Alias: offsets.Name, Projection: []int{asOfColumn(offsets)}}
	var binding planner.Expr = &planner.Literal{Value: int64(0), DataType: catalog.BigInt}
	if at := bindingColumn(offsets); at >= 0 {
		scan.Projection = append(scan.Projection, at)
		binding = orZero(planner.ColumnOf(scan.Schema(), 1))
	}
	var asOf planner.Expr = planner.ColumnOf(scan.Schema(), 0)
	if !arrow.TypeEqual(asOf.Type(), catalog.TimestampTZ) {
		asOf = &planner.Cast{Arg: asOf, DataType: catalog.TimestampTZ}
	}
	return &planner.Project{Input: scan, Exprs: []planner.Expr{binding, orZero(asOf)}, Names: []string{"binding", "current_as_of"}}
}

func orZero(e planner.Expr) planner.Expr {
	return &planner.Call{Func: "coalesce", Args: []planner.Expr{e, &planner.Literal{Value: int64(0), DataType: e.Type()}}, DataType: e.Type()}
}

// bindingColumn returns the ordinal of the column with the binding, or -1.
func bindingColumn(offsets *catalog.Table) int {
	return slices.IndexFunc(offsets.Columns, func(c catalog.Column) bool { return c.Name == "binding" && c.Type.ID() == arrow.INT64 })
}

func asOfColumn(offsets *catalog.Table) int {
	return slices.IndexFunc(offsets.Columns, func(c catalog.Column) bool { return c.Name == "current_as_of" && catalog.CanExpireBy(c.Type) })
}
