package operator

import "time"

// forkedCounts sums what the forks of a profile have measured of one operator.
type forkedCounts struct {
	rows, batches, dropped uint64
	scanned                uint64 // rows of a scan before its filter
	self, cpu              time.Duration
}

// ForkProfile returns a profile for a short-lived copy of some operators of p, or nil if p is nil. It may be called while
// those operators run.
func ForkProfile(p *Profile) *Profile {
	if p == nil {
		return nil
	}
	fork := &Profile{origin: p, operators: make([]*operatorProfile, len(p.operators))}
	for i := range fork.operators {
		fork.operators[i] = new(operatorProfile)
	}
	return fork
}

// MergeProfileOnClose returns op, whose Close then adds the counts of a fork to its origin. fork may be nil.
func MergeProfileOnClose(fork *Profile, op Operator) Operator {
	if fork == nil {
		return op
	}
	return &forkedOp{op, fork}
}

type forkedOp struct {
	Operator
	fork *Profile // nil once it is merged
}

func (f *forkedOp) Close() error {
	err := f.Operator.Close()
	if f.fork != nil {
		f.fork.merge()
		f.fork = nil
	}
	return err
}

func (p *Profile) merge() {
	p.origin.merging.Lock()
	defer p.origin.merging.Unlock()
	for i, o := range p.operators {
		sum := &p.origin.operators[i].forked
		for _, m := range o.parts {
			sum.rows, sum.batches, sum.dropped = sum.rows+m.rows, sum.batches+m.batches, sum.dropped+m.dropped
			sum.self, sum.cpu = sum.self+m.self, sum.cpu+m.cpu
		}
		for _, m := range o.scanned {
			sum.self, sum.cpu = sum.self+m.self, sum.cpu+m.cpu
		}
		for _, m := range o.scanMeters() {
			sum.scanned += m.rows + m.dropped
		}
	}
}
