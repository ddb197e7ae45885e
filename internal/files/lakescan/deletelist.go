package lakescan

import (
	"errors"
	"fmt"

	"skein/internal/files/lake"
)

// deleteList names delete files by their ascending indexes in a list of the header. A negative
// number -n stands for the next n files.
type deleteList []int32

// runs decodes the list, for a header with n files.
func (l deleteList) runs(n int) (lake.Runs, error) {
	var all []lake.Run
	end := 0
	for _, x := range l {
		from := int(x)
		if x < 0 {
			from, end = end, end-int(x)
		} else {
			end = from + 1
		}
		if end > n {
			return nil, errors.New("it names an unknown delete file")
		}
		all = append(all, lake.Run{From: int32(from), To: int32(end)})
	}
	return lake.Union(all), nil
}

// deleteLister writes the deleteLists of a plan.
type deleteLister struct {
	withRuns bool // false only for PlanOfRelease03
	// These map the indexes of the snapshot to those of the header.
	positions, equalities []int32
}

// addDeleteFiles puts the delete files that apply to some data file into the header.
func (p *planBuilder) addDeleteFiles(snapshot *lake.Snapshot) error {
	var positions, equalities []lake.Run
	for i := range snapshot.Files {
		positions, equalities = append(positions, snapshot.Files[i].Positions...), append(equalities, snapshot.Files[i].Equalities...)
	}
	p.Positions, p.lister.positions = subset(snapshot.Positions, lake.Union(positions))
	p.Equalities, p.lister.equalities = subset(snapshot.Equalities, lake.Union(equalities))
	var named []string
	for _, d := range p.Positions {
		named = append(named, d.URL)
	}
	for _, d := range p.Equalities {
		if _, err := p.keyOf(d); err != nil {
			return err
		}
		named = append(named, d.URL)
	}
	return p.checkPaths(named)
}

func (p *planBuilder) checkPaths(urls []string) error {
	for _, url := range urls {
		if _, err := p.store.Resolve(url); err != nil {
			return fmt.Errorf("a file in the table's metadata: %w", err)
		}
	}
	return nil
}

// subset returns some elements of a list, and their new indexes by their old ones.
func subset[T any](all []T, wanted lake.Runs) (some []T, moved []int32) {
	moved = make([]int32, len(all))
	for _, i := range wanted.Indexes() {
		moved[i], some = int32(len(some)), append(some, all[i])
	}
	return some, moved
}

// fill names the delete files of a data file in its layout.
func (d *deleteLister) fill(l *layout, f *lake.DataFile) {
	l.Path, l.Positions, l.Equalities = f.Path, d.list(f.Positions, d.positions), d.list(f.Equalities, d.equalities)
}

func (d *deleteLister) list(runs lake.Runs, moved []int32) (l deleteList) {
	for _, r := range runs {
		if more := r.To - r.From - 1; d.withRuns && more > 0 {
			l = append(l, moved[r.From], -more)
		} else {
			l = append(l, moved[r.From:r.To]...)
		}
	}
	return l
}
