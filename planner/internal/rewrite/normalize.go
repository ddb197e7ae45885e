package rewrite

import (
	"context"

	"skein/internal/base/rules"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// Normalize runs only the rewrites that push conditions down, find join keys and drop unused columns. It uses no
// statistics, so the same tree always gives the same result. Right joins become left joins.
func Normalize(root logical.Node) (logical.Node, error) {
	if _, err := logical.Validate(root, true); err != nil {
		return nil, err
	}
	ctx, estimator := context.Background(), cost.NewEstimator(nil)
	sizes := &estimates{on: rules.From(ctx).On}
	n := postponeFailures(inlineCommons(root, sizes.inlinesFreely))
	size, err := planSize(n)
	if err != nil {
		return nil, err
	}
	if err := estimator.AddCTEs(n); err != nil {
		return nil, err
	}
	if n, err = newPushdown(ctx, estimator, newCluster(nil, n), size).push(n, nil); err != nil {
		return nil, err
	}
	return prunePivots(pruneColumns(n)), nil
}
