package archtest

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"strings"
	"testing"
)

// contextKeys gives the reason for each value that travels in a context. Pass a new value as an argument instead.
// A statement's values belong in stmtstate.State.
var contextKeys = map[string]string{
	"cmd/skein/internal/console.callerKey": "identity",
	"gateway/auth.identityKey":             "identity",
	"gateway/auth.loginKey":                "identity",
	"gateway/internal/cluster.callerKey":   "identity",
	"gateway/auth.connectionKey":           "connection",
	"gateway/internal/audit.hostKey":       "connection",
	"gateway/internal/caller.clientKey":    "connection",
	"gateway/internal/caller.localKey":     "connection",

	"gateway/internal/txn.requestKey":        "belongs to the client's request, which may run many statements",
	"internal/base/notice.contextKey":        "belongs to the client's request, and is filled by operators and by each call of the meta group",
	"gateway/internal/effects.recordKey":     "belongs to the client's request, and is filled by each commit and by each call of the meta group",
	"gateway/internal/txn.statementLockKey":  "marks the context that is cancelled when its transaction aborts",
	"gateway/internal/cluster.fenceKey":      "ends the right to commit, as a cancellation does, and no commit may miss it",
	"gateway/internal/sessionctx.routineKey": "changes who the caller is, and no lookup of privileges may miss it",
	"consensus.failFastKey":                  "shortens the wait of a request, as a deadline does",

	"gateway/internal/presence.connectionKey": "crosses gRPC's stats handler",
	"cmd/skein/internal/ops.callKey":          "crosses gRPC's stats handler",
	"internal/cli/client.exchangeKey":         "crosses gRPC's interceptors",
	"internal/files/store.credentialsKey":     "crosses the AWS SDK",

	"flightproto.placementKey":                 "crosses the released Conn.Fetch",
	"internal/base/rules.contextKey":           "crosses the released planner.OptimizeContext and sql.BindIn",
	"sql/internal/bindenv.transactionTimeKey":  "is set by the released bind.WithTransactionTime",
	"sql/internal/bindenv.routineTimeKey":      "crosses the released bind.Default and bind.Violates",
	"sql/internal/bindenv.statementTimeKey":    "crosses the released bind.Default and bind.Violates",
	"sql/internal/bindenv.ownerKey":            "is set by the released bind.AsOwner",
	"internal/base/cpusched.taskKey":           "crosses the released exec.Operator",
	"internal/base/usage.meterKey":             "crosses the released exec.Operator",
	"internal/exec/scalar/seqfn.sourceKey":     "crosses the released exec.Operator",
	"internal/exec/scalar/sessionfn.sourceKey": "crosses the released exec.Operator",
}

func eachCall(t *testing.T, visit func(pkg, function string, args []ast.Expr, at token.Position)) {
	t.Helper()
	eachSourceFile(t, func(pkg string, file *ast.File, at func(ast.Node) token.Position) {
		ast.Inspect(file, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok && len(call.Args) > 0 {
				visit(pkg, types.ExprString(call.Fun), call.Args, at(n))
			}
			return true
		})
	})
}

func TestContextKeys(t *testing.T) {
	used := map[string]bool{}
	eachCall(t, func(pkg, function string, args []ast.Expr, at token.Position) {
		if function != "context.WithValue" {
			return
		}
		key := pkg + "." + strings.TrimSuffix(types.ExprString(args[1]), "{}")
		if used[key] = true; contextKeys[key] == "" {
			t.Errorf("%s puts %s into a context: pass the value as an argument", at, key)
		}
	})
	for key := range contextKeys {
		if !used[key] {
			t.Errorf("remove %s from contextKeys", key)
		}
	}
}

// With a plain context, the binder and the planner would ignore the transaction time and disabled_rules.
func TestBinderAndPlannerGetTheStatementState(t *testing.T) {
	reads := regexp.MustCompile(`^(planner\.\w+|sql\.(BindIn|Default)|bind\.(Default|Rebind|IngestCheck)|rowrules\.New|arrowconv\.NewConverter|.*\.(Bound\.In|Rows|Validations))$`)
	eachCall(t, func(pkg, function string, args []ast.Expr, at token.Position) {
		if strings.HasPrefix(pkg, "gateway") && reads.MatchString(function) && types.ExprString(args[0]) == "ctx" {
			t.Errorf("%s must pass state.Context(ctx) to %s", at, function)
		}
	})
}
