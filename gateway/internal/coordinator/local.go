package coordinator

import (
	"context"
	"errors"
	"runtime"
	"slices"

	"skein/exec"
	"skein/internal/exec/mem"
	"skein/internal/files/export"
	"skein/planner"
)

// build makes the operators of a coordinator fragment.
func (r *run) build(ctx context.Context, f *planner.Fragment) (exec.Operator, error) {
	return r.buildIn(ctx, f, r.env(ctx, f))
}

func (r *run) buildIn(ctx context.Context, f *planner.Fragment, env *exec.Env) (exec.Operator, error) {
	operators := f.Operators
	if r.bind != nil {
		var err error
		if operators, err = planner.BindOperators(operators, r.bind); err != nil {
			return nil, err
		}
	}
	return exec.Build(ctx, operators, env)
}

// env returns the environment of a coordinator fragment.
func (r *run) env(ctx context.Context, f *planner.Fragment) *exec.Env {
	env := &exec.Env{
		Tables:      r.job.Results.reader(r.owner.cfg.SystemTables(r.state, r.tx, r.snap)),
		Exchanges:   r,
		Parallelism: 1,
		Budget:      r.budget,
		SpillDir:    r.owner.cfg.SpillDir,
		MaxSpill:    f.MaxSpill,
		Profile:     r.profile(f),
	}
	if env.Budget == nil {
		env.Budget = r.newBudget(ctx)
	}
	if r.job.files != nil {
		env.WriteFiles = export.Writer(r.owner.cfg.Files, "the gateway", runtime.GOMAXPROCS(0))
	}
	return env
}

func (r *run) newBudget(ctx context.Context) *exec.Budget {
	return mem.LimitSpill(exec.NewBudget("query", r.owner.MemoryLimit(r.state), r.owner.cfg.Budget).Until(ctx), r.spill)
}

// shared returns one output of a coordinator fragment that has several consumers. The fragment is built only once.
func (r *run) shared(ctx context.Context, x *planner.Exchange) (exec.Operator, error) {
	f := r.plan.Fragments[x.Producer]
	outgoing := r.plan.ExchangesFrom(f.ID)
	spool := r.spools[f.ID]
	if spool == nil {
		env := r.env(ctx, f)
		op, err := r.buildIn(ctx, f, env)
		if err != nil {
			return nil, err
		}
		if spool, err = exec.NewSpool(ctx, op, len(outgoing), env); err != nil {
			return nil, errors.Join(err, op.Close())
		}
		if r.spools == nil {
			r.spools = make(map[planner.FragmentID]*exec.Spool)
		}
		r.spools[f.ID] = spool
	}
	at := slices.IndexFunc(outgoing, func(o *planner.Exchange) bool { return o.ID == x.ID })
	return spool.Outputs()[at], nil
}

// closeSpools closes the outputs that no consumer opened. Consumers close their own.
func (r *run) closeSpools() {
	for id, s := range r.spools {
		if err := s.Close(); err != nil {
			r.owner.log.Warn("closing a shared fragment failed", "query_id", r.id, "fragment", id, "err", err)
		}
	}
}
