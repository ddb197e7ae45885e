package logical

import (
	"slices"

	"skein/internal/exec/scalar"
)

// Volatile reports whether a function may return different results for the same arguments. The optimizer never
// duplicates, moves or folds a call of such a function.
func Volatile(function string) bool { return propertiesOf(function).Has(scalar.IsVolatile) }

// UsesSession reports whether a function needs the client's session.
func UsesSession(function string) bool { return propertiesOf(function).Has(scalar.UsesSession) }

func hasEffect(function string) bool { return propertiesOf(function).Has(scalar.HasEffect) }

// ChangesState reports whether a function changes a setting, a sequence, a lock or another session.
func ChangesState(function string) bool { return propertiesOf(function).Has(scalar.ChangesState) }

// AffectsOthers reports whether a function takes or releases an advisory lock, or signals a session.
func AffectsOthers(function string) bool { return propertiesOf(function).Has(scalar.AffectsOthers) }

// HasEffect reports whether e calls a function that is called for its effect. Such a call runs even if nothing reads its result.
func HasEffect(e Expr) bool {
	return Contains(e, func(x Expr) bool { c, ok := x.(*Call); return ok && hasEffect(c.Func) })
}

// HasEffectNode is HasEffect for a subtree.
func HasEffectNode(n Node) bool {
	return slices.ContainsFunc(NodeExprs(n), HasEffect) || slices.ContainsFunc(n.Inputs(), HasEffectNode)
}

// IsVolatile reports whether e calls a function that is Volatile.
func IsVolatile(e Expr) bool {
	return Contains(e, func(x Expr) bool { c, ok := x.(*Call); return ok && Volatile(c.Func) })
}

// IsVolatileNode reports whether a subtree calls a function that is Volatile.
func IsVolatileNode(n Node) bool {
	for _, e := range NodeExprs(n) {
		if IsVolatile(e) {
			return true
		}
	}
	for _, in := range n.Inputs() {
		if IsVolatileNode(in) {
			return true
		}
	}
	return false
}
