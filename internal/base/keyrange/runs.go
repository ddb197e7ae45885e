package keyrange

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// Run is about Rows rows whose keys lie from Low to High. It is a statistic, on which no result depends.
type Run struct {
	Low, High int64
	Rows      uint64
}

// Width returns the number of integers in the run.
func (r Run) Width() float64 { return float64(uint64(r.High-r.Low)) + 1 }

// step is the mean distance between the keys of two rows.
func (r Run) step() float64 { return r.Width() / float64(r.Rows) }

// Runs is a list of runs. Its JSON form is one string, which gateways parse faster than objects.
type Runs []Run

const (
	// MaxRuns bounds the runs of one column in one tablet.
	MaxRuns = 1024
	// outlierFactor is how much sparser than the median a block may be. A sparser one has updated rows, or spans the
	// keys of another tablet.
	outlierFactor = 3
)

// Coalesce turns the zone maps of a tablet's blocks into ascending, disjoint runs. It leaves out sparse blocks, and
// closes the gaps that have room for at most gapRows rows. It returns nil for more than MaxRuns. Each block must have
// rows, and the argument is reordered.
func Coalesce(blocks []Run, gapRows int) (runs Runs) {
	step := medianStep(blocks)
	slices.SortFunc(blocks, func(a, b Run) int { return cmp.Compare(a.Low, b.Low) })
	for _, b := range blocks {
		if b.step() > outlierFactor*step {
			continue
		}
		if n := len(runs) - 1; n >= 0 && (b.Low <= runs[n].High || float64(uint64(b.Low-runs[n].High)) <= step*float64(gapRows)) {
			runs[n].High, runs[n].Rows = max(runs[n].High, b.High), runs[n].Rows+b.Rows
		} else if runs = append(runs, b); len(runs) > MaxRuns {
			return nil
		}
	}
	return runs
}

// medianStep returns the step of the block that has the median row, in the order of the steps.
func medianStep(blocks []Run) float64 {
	var all, seen uint64
	for _, b := range blocks {
		all += b.Rows
	}
	slices.SortFunc(blocks, func(a, b Run) int { return cmp.Compare(a.step(), b.step()) })
	for _, b := range blocks {
		if seen += b.Rows; 2*seen >= all {
			return b.step()
		}
	}
	return 0
}

// Assign returns a map under which most rows of each partition's runs stay in that partition, and an estimate of those
// rows. It returns nil if there are no runs.
func Assign(partitions []Runs) (m *Map, staying float64) {
	type owned struct {
		Run
		owner int32
	}
	var all []owned
	for owner, runs := range partitions {
		for _, r := range runs {
			all = append(all, owned{r, int32(owner)})
		}
	}
	if len(all) == 0 {
		return nil, 0
	}
	slices.SortStableFunc(all, func(a, b owned) int { return cmp.Compare(a.Low, b.Low) })
	m, staying = &Map{Owners: []int32{all[0].owner}}, float64(all[0].Rows)
	covered := all[0].High // The first run to reach a key gets it.
	for _, r := range all[1:] {
		if r.High <= covered {
			continue
		}
		own := Run{Low: max(r.Low, covered+1), High: r.High}
		if m.Owners[len(m.Bounds)] != r.owner {
			m.Bounds, m.Owners = append(m.Bounds, own.Low), append(m.Owners, r.owner)
		}
		covered, staying = r.High, staying+float64(r.Rows)*own.Width()/r.Width()
	}
	return m, staying
}

// Loads estimates how many rows of some runs each of so many partitions gets.
func (m *Map) Loads(runs Runs, partitions int) []uint64 {
	loads := make([]uint64, partitions)
	for _, r := range runs {
		first, last := m.Bounds.Find(r.Low), m.Bounds.Find(r.High)
		for _, owner := range m.Owners[first : last+1] {
			loads[owner] += r.Rows / uint64(last+1-first)
		}
	}
	return loads
}

// MarshalText returns three varints for each run, in base64: the distance from the run before, the width less one, and
// the rows.
func (runs Runs) MarshalText() ([]byte, error) {
	var raw []byte
	var last int64
	for _, r := range runs {
		for _, n := range [...]uint64{uint64(r.Low - last), uint64(r.High - r.Low), r.Rows} {
			raw = binary.AppendUvarint(raw, n)
		}
		last = r.High
	}
	return base64.StdEncoding.AppendEncode(nil, raw), nil
}

// UnmarshalText reads what MarshalText returned.
func (runs *Runs) UnmarshalText(text []byte) error {
	raw, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil {
		return fmt.Errorf("key runs: %w", err)
	}
	var list Runs
	for last := int64(0); len(raw) > 0; last = list[len(list)-1].High {
		var fields [3]uint64
		for i := range fields {
			var n int
			fields[i], n = binary.Uvarint(raw)
			if n <= 0 {
				return errors.New("key runs end early")
			}
			raw = raw[n:]
		}
		low := last + int64(fields[0])
		run := Run{low, low + int64(fields[1]), fields[2]}
		if run.High < run.Low {
			return errors.New("a key run ends before it begins")
		}
		list = append(list, run)
	}
	*runs = list
	return nil
}
