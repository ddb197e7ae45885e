package syntax

// DefinesSQL reports whether the statement may store an expression or a query, which is bound again later.
func DefinesSQL(r *Reporter) bool { return DefinesExpressions(r) || definesQuery(r.stmt.Tree) }
