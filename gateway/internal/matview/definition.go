package matview

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/exec/viewdelta"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Check fails with 0A000 if the query of a view does not allow the refreshes that its options ask for.
func (r *Refresher) Check(ctx context.Context, env txn.Env, view *catalog.Table) error {
	if !view.Maintained() {
		return nil
	}
	st, err := r.cfg.Compiler.BindMaintained(ctx, env, view, false)
	// A dump creates its views before it fills their sources and grants privileges.
	if code := sqlstate.CodeOf(err); code == sqlstate.ObjectNotInState || code == sqlstate.InsufficientPrivilege {
		st, err = r.cfg.Compiler.BindMaintained(ctx, env, view, true)
	}
	if err != nil || !view.View.Refresh.Incremental {
		return err
	}
	if _, err := analyzeBy(viewdelta.Analyze, st); err != nil {
		return err
	}
	if _, err := viewdelta.AnalyzeAsRelease05(sourceOf(st.Bound.Statement)); err != nil {
		return r.cfg.Cluster.RequireGate(compat.DashboardViews, "an incremental view with the current time, LIMIT, OFFSET or a window without PARTITION BY")
	}
	return nil
}

func sourceOf(refresh bind.Statement) planner.Node { return refresh.(*bind.CreateTableAs).Source }

// analyze keeps to the state of release 0.5 while a gateway of that release may refresh the view.
func (r *Refresher) analyze(st *compiler.Statement) (*viewdelta.View, error) {
	if r.cfg.Cluster.Current().Meta.Compatibility.Open(compat.DashboardViews) {
		return analyzeBy(viewdelta.Analyze, st)
	}
	return analyzeBy(viewdelta.AnalyzeAsRelease05, st)
}

func analyzeBy(analyze func(planner.Node) (*viewdelta.View, error), st *compiler.Statement) (*viewdelta.View, error) {
	if !st.Bound.Templatable() { // The plan does not show those expressions.
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "the current time in LIMIT, OFFSET or a window frame cannot be maintained incrementally").
			WithHint("Write a constant there, or use refresh = 'full'.")
	}
	delta, err := analyze(sourceOf(st.Bound.Statement))
	if err == nil && st.FoldsCatalog() {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "an incremental refresh cannot maintain a query that reads the catalog").
			WithHint("Write the value into the query, or use refresh = 'full'.")
	}
	return delta, err
}

// Basis has all that decides a view's rows, other than the rows of its sources. Changes apply only to a checkpoint with
// the same Basis. It is zero if the refresh has kept no state.
type Basis struct {
	Fingerprint string            `json:"fingerprint,omitempty"` // of the bound query
	Zone        string            `json:"zone,omitempty"`
	Sources     []catalog.TableID `json:"sources,omitempty"`
	Labels      string            `json:"labels,omitempty"` // a digest of the sources' renamed enum labels
}

func basisOf(view *catalog.Table, delta *viewdelta.View) Basis {
	b, labels := Basis{Fingerprint: delta.Fingerprint(), Zone: view.View.Refresh.Zone}, sha256.New()
	for _, t := range delta.Sources() {
		b.Sources = append(b.Sources, t.ID)
		for _, enum := range catalog.EnumsOf(t.Columns) {
			for _, v := range enum.Values {
				if _, first, _ := strings.Cut(v.Key, " "); first != v.Label {
					fmt.Fprintf(labels, "%d%q%q", enum.Object, v.Key, v.Label)
				}
			}
		}
	}
	slices.Sort(b.Sources)
	b.Labels = fmt.Sprintf("%.16x", labels.Sum(nil))
	return b
}
