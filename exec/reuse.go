package exec

import (
	"slices"

	"skein/internal/exec/join"
	"skein/internal/exec/operator"
	"skein/internal/exec/reuse"
	"skein/planner"
)

// This file finds the pipelines that may use the query cache, and builds copies of them. See package reuse.

// pipeline describes a stream that only filters, projects and joins the rows of one scan.
type pipeline struct {
	source reuse.Scan
	scan   tabletScan
	at     int // of the scan in the program
	steps  []pipelineStep
}

type pipelineStep struct {
	at   int
	join *join.Shared // nil unless the operator is a join
}

// beginPipeline starts to follow the top stream, whose parts are those of a scan.
func (b *builder) beginPipeline(scan tabletScan) {
	source, ok := b.top().parts[0].(reuse.Source)
	if ok && source.Reusable() != nil {
		b.top().pipeline = &pipeline{source: source.Reusable(), scan: scan, at: b.at}
	}
}

// followPipeline records that operator i has made the top stream. A scan and a join have recorded themselves.
func (b *builder) followPipeline(i int, op planner.Operator) {
	if len(b.stack) == 0 || b.top().pipeline == nil {
		return
	}
	switch s := b.top(); op.(type) {
	case *planner.TabletScan, *planner.HashJoin:
	case *planner.FilterOp, *planner.ProjectOp:
		s.pipeline.steps = append(s.pipeline.steps, pipelineStep{at: i})
	default:
		s.pipeline = nil
	}
}

// through returns the pipeline after it has probed a part of the join at a position. Both pipelines may be nil.
func (p *pipeline) through(at int, part operator.Operator) *pipeline {
	if p == nil {
		return nil
	}
	shared := join.Share(part)
	if shared == nil {
		return nil
	}
	p.steps = append(p.steps, pipelineStep{at, shared})
	return p
}

// prepareReuse returns nil unless a partial aggregate of the top stream may use the query cache.
func (b *builder) prepareReuse(op *planner.PartialAggregate) *reuse.Run {
	p := b.top().pipeline
	if p == nil {
		return nil
	}
	env, ops := b.env, b.ops
	described := reuse.Pipeline{
		Scan: p.source, Planned: p.scan.Planned, Aggregate: op, Env: env,
		Copy: func(scan operator.Operator, only reuse.Narrowing) (operator.Operator, error) {
			return p.copy(ops, env, scan, only)
		},
	}
	for _, step := range p.steps {
		described.Steps = append(described.Steps, b.planned[step.at])
		if step.join != nil {
			described.Joins = append(described.Joins, step.join)
		}
	}
	return reuse.Prepare(described)
}

// copy builds the pipeline again, over one part of a scan.
func (p *pipeline) copy(ops []planner.Operator, env *operator.Env, scan operator.Operator, only reuse.Narrowing) (operator.Operator, error) {
	b := &builder{env: env, whole: env, parallelism: 1, ops: ops, at: p.at, profile: operator.ForkProfile(env.Profile)}
	b.push(&stream{parts: []operator.Operator{scan}})
	err := b.finishScan(narrowed(p.scan, only))
	b.finishCopiedStep()
	for _, step := range p.steps {
		if err != nil {
			break
		}
		b.at = step.at
		if step.join != nil {
			err = b.each(step.join.Probe)
		} else {
			err = b.unary(ops[step.at])
		}
		b.finishCopiedStep()
	}
	if err != nil {
		_ = b.top().parts[0].Close() // the first error is the one to report
		return nil, err
	}
	return operator.MergeProfileOnClose(b.profile, b.top().parts[0]), nil
}

func (b *builder) finishCopiedStep() {
	if b.profile != nil {
		b.meterParts(b.at)
	}
	b.after(b.at, b.ops[b.at])
}

// narrowed adds a condition to the filter of a scan.
func narrowed(scan tabletScan, only reuse.Narrowing) tabletScan {
	if only.Condition == nil {
		return scan
	}
	read := *scan.Read
	condition := planner.MapColumns(only.Condition, func(c *planner.Column) planner.Expr {
		moved := *c
		moved.Index = slices.Index(read.Projection, scan.Planned.Projection[c.Index])
		return &moved
	})
	if only.MayFail {
		read.Filter = planner.And(read.Filter, condition)
	} else {
		read.Filter = planner.And(condition, read.Filter)
	}
	scan.Read = &read
	return scan
}
