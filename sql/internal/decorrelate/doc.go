// Package decorrelate rewrites subqueries as joins.
//
// The binder creates a subquery with Exists, Scalar or Any, and its outer references with OuterRefs. A Decorrelator
// removes both, so the planner sees neither. It first tries to pull correlated predicates up into the join condition.
// If that fails, it joins the subquery with the distinct values of its outer references, which are called its domain.
// Either way, the data errors of the subquery are deferred until an outer row reads the failed value.
package decorrelate
