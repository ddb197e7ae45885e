package join

import (
	"context"

	"skein/columnar"
	"skein/internal/exec/operator"
	"skein/internal/exec/spill"
)

// joinSpill is the state of a Grace hash join, used if the build side does not fit in memory. Both inputs are
// partitioned to disk by key, and each partition is joined with the same kind of join. Rows with NULL keys land in some
// partition, and match nothing there.
type joinSpill struct {
	build *spill.Partitions
	feed  *spill.Writer // of the build input
	probe *spill.Partitions
}

// startSpill moves the stored rows, and the batch that found no room, to disk.
// b may be nil.
func (s *buildSide) startSpill(ctx context.Context, b *columnar.Batch) error {
	schema := s.input.Schema()
	build, err := spill.NewPartitions(operator.SpillSpace(s.env), "hash join", schema, s.spec.buildKeys, s.depth)
	if err != nil {
		return err
	}
	s.spill = &joinSpill{build: build, feed: build.NewWriter()}
	if err := s.spill.feed.AddStore(ctx, s.store); err != nil {
		return err
	}
	s.store.Free()
	s.free()
	if b == nil {
		return nil
	}
	return s.spill.addBuild(b)
}

func (p *joinSpill) addBuild(b *columnar.Batch) error { return p.feed.Add(b) }

// startProbe makes the files of the probe side, once.
func (s *buildSide) startProbe(j *joinOp) (*spill.Partitions, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.spill.probe != nil {
		return s.spill.probe, nil
	}
	var err error
	s.spill.probe, err = spill.NewPartitions(operator.SpillSpace(s.env), "hash join", j.probe.Schema(), s.spec.probeKeys, s.depth)
	return s.spill.probe, err
}

func (p *joinSpill) close() error {
	if p == nil {
		return nil
	}
	err := p.build.Close()
	if e := p.probe.Close(); err == nil {
		err = e
	}
	return err
}

// spillProbe writes the part's probe rows to the partitions. The last part to finish joins them.
func (j *joinOp) spillProbe(ctx context.Context) error {
	set, err := j.build.startProbe(j)
	if err != nil {
		return err
	}
	feed := set.NewWriter()
	for {
		b, err := j.probe.Next(ctx)
		if err != nil {
			return err
		}
		if b == nil {
			break
		}
		if err := feed.Add(b); err != nil {
			return err
		}
	}
	j.phase, j.ended = joinDone, true
	if !j.build.endProbe() {
		return nil
	}
	j.phase = joinSpilled
	if err := j.build.spill.build.Finish(); err != nil {
		return err
	}
	return set.Finish()
}

// joinPartitions emits the next batch of the partitions' joins.
func (j *joinOp) joinPartitions(ctx context.Context) (*columnar.Batch, error) {
	for {
		if j.sub != nil {
			b, err := j.sub.Next(ctx)
			if b != nil || err != nil {
				return b, err
			}
			if err := j.sub.Close(); err != nil {
				return nil, err
			}
			j.sub = nil
		}
		if j.partition == spill.Fanout {
			j.phase = joinDone
			return nil, nil
		}
		if err := j.openPartition(); err != nil {
			return nil, err
		}
	}
}

func (j *joinOp) openPartition() error {
	p := j.partition
	j.partition++
	build, err := j.build.spill.build.Open(p)
	if err != nil {
		return err
	}
	probe, err := j.build.spill.probe.Open(p)
	if err != nil {
		return err
	}
	left, right := probe, build
	if j.spec.buildLeft {
		left, right = build, probe
	}
	parts, err := j.spec.parts([]operator.Operator{left}, []operator.Operator{right}, j.build.env, j.build.spill.build.NextDepth(p))
	if err != nil {
		return err
	}
	j.sub = parts[0]
	return nil
}
