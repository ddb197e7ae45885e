package worker

import (
	"sync/atomic"

	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/lru"
	"skein/planner"
	"skein/sqlstate"
)

// plans caches the decoded and checked programs that gateways have sent, so that a later execution sends only a digest
// and parameters.
type plans struct {
	kept   *lru.Cache[flightproto.Digest, *program]
	newest atomic.Uint64 // the highest metadata version of a lookup
}

func newPlans(entries int, bytes int64) *plans {
	return &plans{kept: lru.New[flightproto.Digest, *program](entries, bytes)}
}

// program is a decoded Program. A cached program is immutable, because its executions share it.
type program struct {
	fragments []*fragment
	version   uint64 // of the metadata that tables and tablets were checked with
}

// get returns the cached program with a digest, if it was checked against a metadata version. The first lookup with a
// newer version empties the cache, because the older programs can never be used again.
func (p *plans) get(digest flightproto.Digest, version uint64) (*program, bool) {
	if newest := p.newest.Load(); version > newest && p.newest.CompareAndSwap(newest, version) {
		p.kept.Clear()
	}
	known, ok := p.kept.Get(digest)
	return known, ok && known.version == version
}

// find returns the program of a request, from the cache or by decoding it.
func (p *plans) find(s *fragmentService, request *pb.StartRequest) (*program, error) {
	digest, err := flightproto.DigestFrom(request.GetPlanDigest())
	if err != nil {
		return nil, err
	}
	version := s.node.Metadata().Version
	if known, ok := p.get(digest, version); ok {
		return known, nil
	}
	if len(request.GetPlan()) == 0 {
		return nil, flightproto.WithReason(flightproto.UnknownPlan,
			sqlstate.New(sqlstate.UndefinedObject, "the worker does not know plan %x", digest[:8]))
	}
	encoded, err := flightproto.DecodeProgram(request.GetPlan(), digest)
	if err != nil {
		return nil, err
	}
	if len(encoded.GetFragments()) == 0 {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "plan %x has no fragments", digest[:8])
	}
	decoded, err := s.decodeProgram(encoded.GetFragments(), encoded.GetExchanges())
	if err != nil {
		return nil, err
	}
	decoded.version = version
	p.kept.Put(digest, decoded, decoded.bytes(request.GetPlan()))
	return decoded, nil
}

// bytes estimates what a program takes, from its encoding and the buckets that its
// rows follow.
func (p *program) bytes(encoded []byte) int64 {
	total := 4<<10 + 8*int64(len(encoded))
	for _, f := range p.fragments {
		total += 4 * int64(len(f.owners))
	}
	return total
}

// instance is the program's fragments for one execution.
func (p *program) instance(values []*planner.Literal) ([]*fragment, error) {
	bind := exec.Binder(values)
	out := make([]*fragment, len(p.fragments))
	for i, f := range p.fragments {
		operators, err := planner.BindOperators(f.plan.Operators, bind)
		if err != nil {
			return nil, err
		}
		plan := *f.plan
		plan.Operators = operators
		own := &fragment{plan: &plan, generation: f.generation, inputs: f.inputs, owners: f.owners, outputs: make([]*output, len(f.outputs))}
		for k, o := range f.outputs {
			own.outputs[k] = &output{fragment: own, exchange: o.exchange, stream: o.stream, index: o.index}
		}
		out[i] = own
	}
	return out, nil
}
