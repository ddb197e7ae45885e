package coordinator

import (
	"context"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/stmtstate"
	"skein/internal/base/rules"
)

// Templates has the plans of one query for one metadata version and one set of tablets. Each is made when an execution
// first needs it. It is safe for concurrent use.
type Templates struct {
	// Resized, if set, is called when Bytes has changed. It must be set before the first execution.
	Resized func()

	kept     bool // for later jobs
	version  uint64
	public   *arrow.Schema
	switches rules.Switches
	// The planner chooses the workers of usual. forLeaders is for an attempt that avoids followers.
	usual, forLeaders variant
	routes            atomic.Pointer[routes]
}

// variant holds the current template for one choice of workers.
type variant struct {
	cover    []catalog.NodeID // nil leaves the choice to the planner
	template atomic.Pointer[Template]
}

// Prepare returns the templates for a job. public is the schema that the client receives. Jobs with other values may reuse
// them if they read the same tablets.
func (c *Coordinator) Prepare(ctx context.Context, state stmtstate.State, j *Job, snap *cluster.Snapshot, public *arrow.Schema) (*Templates, error) {
	set := &Templates{kept: true, version: snap.Version(), public: public, switches: state.Rules}
	if q, _ := c.routesOf(set, j, snap); q.Short() { // Its workers are chosen when it runs.
		return set, nil
	}
	_, err := c.currentTemplate(ctx, state, j, snap, set, &set.usual)
	return set, err
}

// templatesFor returns the job's own templates, or empty ones if it has none for the metadata version.
func (j *Job) templatesFor(state stmtstate.State, snap *cluster.Snapshot, public *arrow.Schema) *Templates {
	if j.Templates != nil && j.Templates.version == snap.Version() {
		return j.Templates
	}
	return &Templates{version: snap.Version(), public: public, switches: state.Rules}
}

// Bytes estimates the memory of the templates.
func (s *Templates) Bytes() (total int64) {
	variants := []*variant{&s.usual, &s.forLeaders}
	if r := s.routes.Load(); r != nil {
		variants = append(variants, r.variants...)
	}
	for _, v := range variants {
		if t := v.template.Load(); t != nil {
			total += t.Bytes()
		}
	}
	return max(total, templateBase)
}

// currentTemplate returns the template of a variant. It plans one if there is none, or if leaders, live workers or table
// sizes have changed.
func (c *Coordinator) currentTemplate(ctx context.Context, state stmtstate.State, j *Job, snap *cluster.Snapshot,
	set *Templates, v *variant) (*Template, error) {
	if t := v.template.Load(); t != nil {
		if serial := c.layoutSerial(snap); serial != 0 && t.checked.Load() == serial || t.layout.Holds(snap) {
			t.checked.Store(serial)
			return t, nil
		}
	}
	state.Rules = set.switches
	if v == &set.forLeaders {
		state.Rules = withLeadersOnly(state.Rules)
	}
	t, err := c.newTemplate(ctx, state, j, snap, set.public, v.cover)
	if err != nil {
		return nil, err
	}
	if set.kept {
		if _, err := t.place(c.cluster.Workers(), snap); err != nil { // Its size is known only then.
			return nil, err
		}
	}
	if v.template.Store(t); set.Resized != nil {
		set.Resized()
	}
	return t, nil
}

// layoutSerial returns a number that changes whenever the readers of a tablet may have. It is 0 while some worker is marked
// as down, because such a mark expires without a new snapshot.
func (c *Coordinator) layoutSerial(snap *cluster.Snapshot) uint64 {
	if c.cluster.Workers().AnyDown() {
		return 0
	}
	return snap.Serial()
}
