package rowid

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// randomIDs returns runs of several densities around the bounds of blocks and of 32 bits.
func randomIDs(rng *rand.Rand) (ids []uint64) {
	for range rng.IntN(6) {
		id := rng.Uint64N(1<<17) + []uint64{0, 1<<32 - 1<<16, Uncommitted}[rng.IntN(3)]
		step := []uint64{1, 1, 2, 20, 400}[rng.IntN(5)]
		for range rng.IntN(9000) {
			ids, id = append(ids, id), id+1+rng.Uint64N(step)
		}
	}
	if len(ids) > 0 && rng.IntN(2) == 0 {
		ids[rng.IntN(len(ids))] = 7
	}
	if rng.IntN(4) == 0 {
		rng.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	}
	return ids
}

func TestSetsAgainstLists(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for range 100 {
		var c Collector
		ids := randomIDs(rng)
		for batch := range slices.Chunk(ids, 1+rng.IntN(5000)) {
			if c.Add(batch); rng.IntN(10) == 0 {
				c = CollectorOf(*c.Set())
			}
		}
		for range rng.IntN(3) {
			first, word := 1<<16-rng.Uint64N(130), rng.Uint64()
			c.AddWord(first, word)
			for i := range uint64(64) {
				if word>>i&1 != 0 {
					ids = append(ids, first+i)
				}
			}
		}
		empty, set, whole := c.IsEmpty(), c.Set(), NewSet(ids)
		slices.Sort(ids)
		if ids = slices.Compact(ids); !slices.Equal(set.ToArray(), ids) || !slices.Equal(whole.ToArray(), ids) || empty != (len(ids) == 0) {
			t.Fatalf("the set has %d ids of %d", set.GetCardinality(), len(ids))
		}
		if decoded, why := Decode(Encode(set)); why != nil || !slices.Equal(decoded.ToArray(), ids) {
			t.Fatalf("the decoded set differs: %v", why)
		}
		first, n := rng.Uint64N(1<<17)+rng.Uint64N(2)*(1<<32-1<<17), 1+rng.IntN(1<<17)
		want := make([]uint64, (n+63)/64)
		for _, id := range ids {
			if at := id - first; at < uint64(n) {
				want[at/64] |= 1 << (at % 64)
			}
		}
		if !slices.Equal(Window(set, first, n), want) {
			t.Fatalf("the window of %d ids from %d differs", n, first)
		}
	}
}

func TestPieces(t *testing.T) {
	var dense, sparse, even Set
	dense.AddRange(5, 3_000_000)
	for i := range uint64(300_000) {
		sparse.Add(i * blockIDs)
	}
	for i := range uint64(5 * chunkIDs) {
		even.Add(i * 16)
	}
	for set, want := range map[*Set]int{{}: 0, &dense: 1, &sparse: 3, &even: 5} {
		var all Set
		pieces := slices.Collect(Pieces(set))
		for _, encoded := range pieces {
			piece, why := DecodePiece(encoded)
			if why != nil {
				t.Fatal(why)
			}
			all.Or(&piece)
		}
		if len(pieces) != want || !all.Equals(set) {
			t.Errorf("%d pieces have %d ids of %d", len(pieces), all.GetCardinality(), set.GetCardinality())
		}
	}
	dense.AddRange(0, MaxPieceIDs+1)
	for _, bad := range [][]byte{nil, {1}, Encode(&dense), Encode(&dense)[:30], Encode(&sparse)} {
		if _, why := DecodePiece(bad); why == nil {
			t.Errorf("%d bytes pass for a piece", len(bad))
		}
	}
}

// A scan of a sorted run passes over its ids once for each key.
func TestCollectorReturnsToClosedBlocks(t *testing.T) {
	var c Collector
	const blocks = openBlocks + 10
	for pass := range uint64(2) {
		for number := range uint64(blocks) {
			c.AddWord(number*blockIDs+pass, 1)
		}
	}
	open := len(c.open)
	if n := c.Set().GetCardinality(); open > openBlocks || n != 2*blocks {
		t.Errorf("%d open blocks, and %d ids of %d", open, n, 2*blocks)
	}
}
