package eval

import (
	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/jsonfn"
	"skein/planner"
)

// This file recognizes the calls of jsonfn.QueryFunc that have faster kernels.

// sharedQuery returns a pathNode for a call that follows a constant chain of accessors into a column, and otherwise the call.
func (c *compiler) sharedQuery(call *callNode) node {
	column, ok := call.args[0].(*columnNode)
	if !ok || call.fn.Kernel == nil || !call.literalOthers(0) {
		return call
	}
	path, ok := jsonfn.QueryPath(literalVector(call.args[1]))
	if !ok {
		return call
	}
	fused := &callNode{args: call.args, dt: call.dt}
	c.nodes = append(c.nodes, call, fused)
	return &pathNode{column: column.index, path: path, fused: fused, general: call}
}

// wrappedQuery returns the query whose items x lists by way of an array, as the rows of JSON_TABLE do, or nil.
func wrappedQuery(x *planner.Call) *planner.Call {
	if x.Func != "jsonb_array_elements" || len(x.Args) != 1 {
		return nil
	}
	cast, ok := x.Args[0].(*planner.Cast)
	if !ok || cast.DataType != catalog.JSONB {
		return nil
	}
	query, ok := cast.Arg.(*planner.Call)
	if !ok || query.Func != jsonfn.QueryFunc || len(query.Args) != 7 || query.Args[0].Type() != catalog.JSONB {
		return nil
	}
	for i, want := range []int64{int64(jsonfn.Wrap), 0} { // the options and the length
		if l, ok := query.Args[5+i].(*planner.Literal); !ok || l.Value != want {
			return nil
		}
	}
	return query
}

// queryItems compiles a call that has a wrappedQuery.
func (c *compiler) queryItems(x, query *planner.Call) (node, error) {
	args, err := c.compileAll(query.Args)
	if err != nil {
		return nil, err
	}
	return &callNode{fn: scalar.Call{Kernel: jsonfn.ItemsKernel(literalVector(args[1]))}, args: args, dt: x.DataType}, nil
}

// literalVector returns the value of a literal, and nil for any other node.
func literalVector(n node) *columnar.Vector {
	if l, ok := n.(*literalNode); ok {
		return &l.v
	}
	return nil
}
