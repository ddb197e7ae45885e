package coordinator

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"

	"skein/catalog"
	"skein/exec"
	"skein/internal/exec/mem"
	"skein/internal/files/export"
	"skein/planner"
)

// build makes the operators of a coordinator fragment.
func (r *run) build(ctx context.Context, f *planner.Fragment) (exec.Operator, error) {
	return r.buildIn(ctx, f, r.execEnv(ctx, f))
}

func (r *run) buildIn(ctx context.Context, f *planner.Fragment, env *exec.Env) (exec.Operator, error) {
	l := &r.local
	l.once.Do(func() {
		l.plan, l.err = bindLocal(r.plan, r.bind)
		if l.err == nil {
			at := r.at
			if r.env.Tx != nil && !slices.ContainsFunc(ScannedTables(r.job.Root, nil), func(t *catalog.Table) bool { return !t.System && t.AsOf == 0 }) {
				at = 0
			}
			l.tables = r.job.Results.reader(r.owner.cfg.SystemTables(r.env, at, r.snap, l.plan, env.Budget))
		}
	})
	if l.err != nil {
		return nil, l.err
	}
	env.Tables = l.tables
	return exec.Build(ctx, l.plan.Fragments[f.ID].Operators, env)
}

// localPlan is what the coordinator fragments of a run share. They are bound together, because a scan of a system table
// in one restricts the scans in others.
type localPlan struct {
	once   sync.Once
	plan   *planner.Plan
	tables exec.TableReader
	err    error
}

// bindLocal returns a plan whose coordinator fragments have the values of the parameters. bind may be nil.
func bindLocal(plan *planner.Plan, bind planner.Binder) (_ *planner.Plan, err error) {
	if bind == nil {
		return plan, nil
	}
	bound := *plan
	bound.Fragments = slices.Clone(plan.Fragments)
	for i, f := range plan.Fragments {
		if f.Assignment == planner.Coordinator {
			bound.Fragments[i] = new(*f)
			bound.Fragments[i].Operators, err = planner.BindOperators(f.Operators, bind)
			if err != nil {
				return nil, err
			}
		}
	}
	return &bound, nil
}

// execEnv returns the environment of a coordinator fragment.
func (r *run) execEnv(ctx context.Context, f *planner.Fragment) *exec.Env {
	env := &exec.Env{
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
	return r.usage.track(mem.LimitSpill(r.owner.NewBudget(r.env.State).Until(ctx), r.spill))
}

// shared returns one output of a coordinator fragment that has several consumers. The fragment is built only once.
func (r *run) shared(ctx context.Context, x *planner.Exchange) (exec.Operator, error) {
	f := r.plan.Fragments[x.Producer]
	outgoing := r.plan.ExchangesFrom(f.ID)
	spool := r.spools[f.ID]
	if spool == nil {
		env := r.execEnv(ctx, f)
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
