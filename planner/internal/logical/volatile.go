package logical

import (
	"slices"
	"strings"
)

// Volatile reports whether a function may return different results for the same arguments. The optimizer never
// duplicates, moves or folds a call of such a function.
func Volatile(function string) bool {
	return UsesSession(function) || function == "random" || function == "random_normal" || function == "gen_random_uuid" ||
		function == "clock_timestamp" || function == "uuidv4" || function == "uuidv7" ||
		function == "array_shuffle" || function == "array_sample"
}

// UsesSession reports whether a function needs the client's session.
func UsesSession(function string) bool {
	switch function {
	case "currval", "lastval", "pg_get_serial_sequence", "sequence_position", "current_setting", "skein_blocking_pids":
		return true
	}
	return hasEffect(function)
}

func hasEffect(function string) bool {
	return ChangesState(function) || function == "pg_sleep" || function == "pg_sleep_until"
}

// ChangesState reports whether a function changes a setting, a sequence, a lock or another session.
func ChangesState(function string) bool {
	return function == "set_config" || function == "nextval" || function == "setval" || AffectsOthers(function)
}

// AffectsOthers reports whether a function takes or releases an advisory lock, or signals a session.
func AffectsOthers(function string) bool {
	return strings.HasPrefix(function, "pg_advisory_") || strings.HasPrefix(function, "pg_try_advisory_") ||
		function == "pg_cancel_backend" || function == "pg_terminate_backend"
}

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
