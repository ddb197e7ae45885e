package lakescan

import (
	"context"
	"sync"

	"github.com/RoaringBitmap/roaring/v2/roaring64"
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/sorting"
	"skein/internal/exec/spill"
	"skein/planner"
	"skein/sqlstate"
)

const (
	// memoryUser names the deletes in the errors of a budget.
	memoryUser = "the scan of a table's deletes"
	// Deletes that can spill keep at most 1/memoryDivisor of the budget in memory.
	memoryDivisor = 4
	// If the budget is nearly full, they keep 1/pressureDivisor of that share.
	pressureDivisor = 8
)

// rowSchema identifies a row by the index of its file in a deleteGroup's members, and its position.
var rowSchema = arrow.NewSchema([]arrow.Field{{Name: "member", Type: catalog.Integer}, {Name: "position", Type: catalog.BigInt}}, nil)

// deleteMemory is where a Scanner keeps its deletes. It is safe for concurrent use.
type deleteMemory struct {
	env   *operator.Env
	share int64
	kept  *mem.Budget  // of all that stays in memory until close
	sorts operator.Env // with the budget of the sorts
	// keySorts bounds the Bloom filters and the open files of groups that spill at once.
	keySorts mem.Semaphore

	mu  sync.Mutex
	log *spill.Log // of rowSchema
}

func newDeleteMemory(env *operator.Env) *deleteMemory {
	d := &deleteMemory{env: env, share: max(mem.Limit(env.Budget)/memoryDivisor, 1), sorts: *env, log: spill.NewLog(memoryUser, rowSchema, env)}
	d.keySorts = make(mem.Semaphore, 2)
	d.log.ShareMemory(pressureDivisor, d.share)
	var limit int64
	if operator.CanSpill(env) {
		limit = d.share
	}
	d.kept, d.sorts.Budget = mem.NewBudget("deletes", limit, env.Budget), mem.NewBudget("deletes", 2*limit, env.Budget)
	return d
}

func (d *deleteMemory) close() {
	d.kept.Release(d.kept.Used())
	_ = d.log.Reset() // Its file is unlinked, and nobody reads it again.
}

// checkRoom refuses more deletes in memory if other scans and operators have left little of it.
func (d *deleteMemory) checkRoom() error {
	if operator.CanSpill(d.env) && d.kept.Used() > d.share/pressureDivisor && mem.Headroom(d.env.Budget) < 2*d.share {
		return sqlstate.New(sqlstate.OutOfMemory, "%s needs more than its share of the memory budget", memoryUser)
	}
	return nil
}

// spillsAfter reports whether spilling can avoid an error.
func (d *deleteMemory) spillsAfter(err error) bool {
	return mem.IsOutOfMemory(err) && operator.CanSpill(d.env)
}

// sorter is a stable external sort by the first column. Its add is safe for concurrent use.
type sorter struct {
	operator.Operator
	mu sync.Mutex
}

func (d *deleteMemory) newSorter(schema *arrow.Schema) (*sorter, error) {
	none, err := operator.NewValues(&planner.ValuesSource{Schema: schema}, nil)
	if err != nil {
		return nil, err
	}
	sort, err := sorting.NewSort(none, []planner.SortKey{{}}, &d.sorts)
	return &sorter{Operator: sort}, err
}

func (s *sorter) add(ctx context.Context, b *columnar.Batch) error {
	if b.Rows() == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Operator.(operator.Sink).Add(ctx, b)
}

// each visits the sorted rows.
func (s *sorter) each(ctx context.Context, visit func(*columnar.Batch) error) error {
	for {
		b, err := s.Next(ctx)
		if b == nil {
			return err
		}
		if err := visit(b); err != nil {
			return err
		}
	}
}

type rowList struct {
	members   []int32
	positions []int64
}

func (r *rowList) add(member int32, position int64) {
	r.members, r.positions = append(r.members, member), append(r.positions, position)
}

// take empties the list. Its rows are valid until the next add.
func (r *rowList) take() *columnar.Batch {
	n := len(r.members)
	b := &columnar.Batch{Len: n, Cols: []*columnar.Vector{
		{Type: catalog.Integer, Len: n, Data: columnar.Bytes(r.members)}, {Type: catalog.BigInt, Len: n, Data: columnar.Bytes(r.positions)},
	}}
	r.members, r.positions = r.members[:0], r.positions[:0]
	return b
}

// store moves the deleted rows of a group from a sorter to the log. Each entry serves one member.
func (d *deleteMemory) store(ctx context.Context, g *deleteGroup, deleted *sorter) error {
	var rows rowList
	return deleted.each(ctx, func(b *columnar.Batch) error {
		d.mu.Lock()
		defer d.mu.Unlock()
		members, positions := columnar.Values[int32](b.Cols[0]), columnar.Values[int64](b.Cols[1])
		for row, at := range members[:b.Len] {
			if rows.add(at, positions[row]); row+1 < b.Len && members[row+1] == at {
				continue
			}
			if err := d.log.Append(rows.take()); err != nil {
				return err
			}
			g.members[at].spilled = append(g.members[at].spilled, d.log.Entry(d.log.Len()-1))
		}
		return nil
	})
}

// collect adds the deleted positions of a member of a loaded group to a bitmap.
func (d *deleteMemory) collect(ctx context.Context, m *member, into *roaring64.Bitmap) error {
	if m.bitmap != nil {
		into.Or(m.bitmap)
	}
	cursor := spill.LogCursor{Log: d.log}
	defer cursor.Release()
	for _, entry := range m.spilled {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		b, err := cursor.Load(entry)
		if err != nil {
			return err
		}
		into.AddMany(columnar.Values[uint64](b.Cols[1])[:b.Len])
	}
	return nil
}
