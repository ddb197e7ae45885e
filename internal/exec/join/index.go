package join

import (
	"context"
	"errors"

	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/keyindex"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// index builds the key index and, unless keys are unique, the list of rows for each key. Integers and high-cardinality
// keys get a keyindex.Index, and other keys a hashing.Table. If it runs out of memory, the store is unchanged.
func (s *buildSide) index(ctx context.Context) error {
	if s.store.Len() == 0 {
		return nil
	}
	keys := keyindex.Keys{NullSafe: s.spec.nullSafe, OnlyPresence: s.spec.onlyPresence(), Seed: s.seed}
	for _, k := range s.spec.buildKeys {
		keys.Cols = append(keys.Cols, s.store.Cols[k])
	}
	if !keys.Integers() {
		err := s.fillTable(ctx, keys.Comparable() && s.store.Len() >= threshold.ParallelBuildRows.Int())
		if !errors.Is(err, errManyKeys) {
			return err
		}
	}
	var err error
	switch s.keys, err = keyindex.Build(ctx, keys, s.env.Parallelism, s.acct); {
	case err != nil:
		return err
	case s.keys == nil:
		return s.fillTable(ctx, false)
	case s.keys.KeyOf == nil:
		return nil
	}
	defer func() { s.keys.KeyOf = mem.Free(s.acct, s.keys.KeyOf) }()
	return s.list(ctx, s.keys.KeyOf, s.keys.IDs)
}

// A table is presized for all rows if this share of the first rows have distinct keys.
const sizingShare = 0.75

// errManyKeys aborts a serial build in favour of a parallel one.
var errManyKeys = errors.New("most rows have keys of their own")

// fillTable is index with a hashing.Table. With stop, it returns errManyKeys instead of presizing the table for all
// rows.
func (s *buildSide) fillTable(ctx context.Context, stop bool) error {
	coder, err := hashing.NewKeyEncoder(s.spec.buildKeys, s.spec.keyTypes, s.seed)
	if err != nil {
		return err
	}
	n := s.store.Len()
	keyOf, err := mem.Grow[int32](s.acct, nil, n)
	if err != nil {
		return err
	}
	defer mem.Free(s.acct, keyOf)
	keyOf = keyOf[:n]
	table, cols := coder.NewTable(s.acct), vec.ForSchema(s.input.Schema())
	var ids, fresh, keyed []int32
	for lo, hi, sized := 0, 0, false; lo < n; lo = hi {
		if err := execerr.Canceled(ctx); err != nil {
			return err
		}
		sizes := !sized && lo >= threshold.JoinSizingRows.Int()
		if sized = sized || sizes; sizes && float64(table.Len()) > sizingShare*float64(lo) {
			if stop {
				table.Reset()
				return errManyKeys
			}
			if err := hashing.ReserveKeys(table, coder, n-lo); err != nil {
				return err
			}
		}
		hi = rowstore.BatchEnd(s.store.Cols, lo, n)
		for _, k := range s.spec.buildKeys {
			s.store.Cols[k].View(lo, hi, cols[k])
		}
		vec.FillMissing(keyOf[lo:hi], hi-lo)
		rows := vec.SelectNonNull(cols, s.spec.strictBuild, nil, hi-lo, &keyed)
		if rows != nil && len(rows) == 0 {
			continue
		}
		coder.Encode(cols, rows, hi-lo)
		if err := table.Reserve(coder); err != nil {
			return err
		}
		ids = vec.Resize(ids, coder.Len())
		fresh = table.Upsert(coder, ids, fresh[:0])
		for i, row := range vec.Rows(rows, hi-lo) {
			keyOf[lo+int(row)] = ids[i]
		}
	}
	s.table = table
	if table.Len() == n || s.spec.onlyPresence() {
		return nil
	}
	return s.list(ctx, keyOf, table.Len())
}

// list lists the rows of every key, given the id of each row's key and a bound on the ids. It is a
// counting sort. Each core counts and places a run of the rows.
func (s *buildSide) list(ctx context.Context, keyOf []int32, ids int) (err error) {
	cores := 1
	if len(keyOf) >= threshold.ParallelBuildRows.Int() {
		cores = max(1, min(s.env.Parallelism, len(keyOf)/max(1, ids)))
	}
	s.rows, err = mem.Uncleared[int32](s.acct, len(keyOf))
	if err != nil {
		return err
	}
	// Position 1+id holds the count of an id, and later its write offset. The last core's offsets thus end up as the
	// starts.
	places := make([][]int32, cores)
	for i := range places {
		places[i], err = mem.Grow[int32](s.acct, nil, ids+1)
		if err != nil {
			return err
		}
		places[i] = places[i][:ids+1]
	}
	each := func(visit func(places []int32, from int, piece []int32)) error {
		run := func(_ context.Context, i int) error {
			from, to := len(keyOf)*i/cores, len(keyOf)*(i+1)/cores
			return mem.InChunks(s.acct, keyOf[from:to], func(at int, piece []int32) { visit(places[i], from+at, piece) })
		}
		if cores == 1 {
			return run(ctx, 0)
		}
		return operator.RunParallel(ctx, "building a join", cores, run)
	}
	err = each(func(counts []int32, _ int, piece []int32) {
		for _, id := range piece {
			counts[id+1]++
		}
	})
	if err != nil {
		return err
	}
	next := int32(0)
	for at := 1; at <= ids; at++ {
		for _, p := range places {
			p[at], next = next, next+p[at]
		}
	}
	err = each(func(places []int32, from int, piece []int32) {
		rows := s.rows
		for i, id := range piece {
			if id >= 0 {
				rows[places[id+1]] = int32(from + i)
				places[id+1]++
			}
		}
	})
	if err != nil {
		return err
	}
	for _, p := range places[:cores-1] {
		mem.Free(s.acct, p)
	}
	s.starts, s.rows = places[cores-1], s.rows[:next]
	s.starts[0] = 0
	return s.indexRange(ctx, keyOf)
}

// lookUp finds the key id of every selected row of the probe batch.
func (j *joinOp) lookUp() {
	p := &j.cur
	p.ids = vec.Resize(p.ids, p.count)
	if j.finder == nil {
		j.coder.LookUp(j.build.table, p.batch.Cols, p.sel, p.batch.Len, p.ids)
		return
	}
	j.keyCols = j.keyCols[:0]
	for _, k := range j.spec.probeKeys {
		j.keyCols = append(j.keyCols, p.batch.Cols[k])
	}
	j.finder.Find(j.keyCols, p.sel, p.ids)
}
