package eval

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/jsonfn"
	"skein/planner"
)

// A worker makes these calls when it restates expressions over the stored paths of jsonb. No plan has them.
const (
	// ShortcutFunc takes a fast and a general form of one value. The second runs only if the first raises a data error.
	ShortcutFunc = "json shortcut"
	// MemberFunc takes a jsonb value and a constant key, and returns the object with only that member. An extraction
	// from it must begin with that key, and the value must then be a column or another such call.
	MemberFunc = "json member"
)

func (c *compiler) storedPathCall(x *planner.Call) (node, error) {
	args, err := c.compileAll(x.Args)
	switch {
	case err != nil:
		return nil, err
	case len(args) != 2:
		return nil, execerr.Internalf("%s has %d arguments", x.Func, len(args))
	case x.Func == ShortcutFunc:
		return &shortcutNode{fast: args[0], general: args[1]}, nil
	}
	n := &callNode{fn: scalar.Call{Kernel: jsonfn.MemberKernel()}, args: args, dt: catalog.JSONB}
	n.memo = newMemo(n)
	return n, nil
}

type shortcutNode struct{ fast, general node }

func (n *shortcutNode) typ() arrow.DataType { return n.general.typ() }

func (n *shortcutNode) eval(b *columnar.Batch, sel []int32) (*columnar.Vector, error) {
	v, err := n.fast.eval(b, sel)
	if IsDataError(err) {
		return n.general.eval(b, sel)
	}
	return v, err
}
