package planner

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner/internal/logical"
	"skein/planner/internal/rewrite"
)

// Normalize pushes conditions down, finds join keys, turns right joins into left joins and drops unused columns. Unlike
// Optimize, it always gives the same result for the same tree.
func Normalize(root Node) (Node, error) { return rewrite.Normalize(root) }

// OutputFields returns n.Schema().Fields() without building a schema. The caller must not modify the result.
func OutputFields(n Node) []arrow.Field { return logical.OutputFields(n) }

// IdenticalIfEqual reports whether no expression can tell equal values of a type apart, as one can 0 and -0.
func IdenticalIfEqual(dt arrow.DataType) bool { return logical.IdenticalIfEqual(dt) }
