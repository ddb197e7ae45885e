package routine

import (
	"strconv"
	"strings"

	"skein/gateway/internal/plpgsql"
	"skein/planner"
	"skein/sql/bind"
)

// names implements bind.Variables.
//
// A statement may be bound again while it runs, and a cursor's even after its routine has returned. So names keeps what it
// has found, and after seal finds nothing else.
type names struct {
	// in and scope have the variables of a statement that is written out. numbered are the arguments of any other.
	in       *frame
	scope    *plpgsql.Scope
	numbered []value

	conflict  bind.Conflict
	forClient bool
	// asColumns makes each variable an input column, instead of a constant. inputs then lists them.
	asColumns bool
	inputs    []*input

	found map[string]*input
}

// input is a variable, or a field of one, that a statement names.
type input struct {
	target plpgsql.Target // has no Variable for a numbered argument
	number int            // of such an argument, from 0
	column int
	bind.Variable
	constant *planner.Literal
}

func (n *names) Conflict() bind.Conflict { return n.conflict }

func (n *names) ForClient() bool { return n.forClient }

func (n *names) seal() { n.in, n.scope, n.numbered = nil, nil, nil }

func (n *names) Lookup(name []string) (*bind.Variable, error) {
	key := strings.Join(name, "\x00")
	in := n.found[key]
	if in == nil {
		var err error
		if in, err = n.find(name); in == nil {
			return nil, err
		}
		if n.found == nil {
			n.found = map[string]*input{}
		}
		in.column = len(n.inputs)
		n.found[key], n.inputs = in, append(n.inputs, in)
	}
	v := in.Variable
	v.Value = new(*in.constant)
	if n.asColumns {
		v.Value = &planner.Column{Index: in.column, Name: name[v.Parts-1], DataType: in.constant.DataType, Null: true}
	}
	return &v, nil
}

// find returns nil if the name means no variable.
func (n *names) find(name []string) (_ *input, err error) {
	in := new(input)
	in.target.Variable, in.Parts = n.scope.Find(name)
	switch number, isNumbered := argumentNumber(name[0]); {
	case in.target.Variable == nil && isNumbered && number <= len(n.numbered):
		in.number, in.Parts = number-1, 1
	case in.target.Variable == nil:
		return nil, nil
	case in.Parts == len(name):
	case !n.in.cells[in.target.Slot].isRow(): // A table has the name of the variable.
		return nil, nil
	default:
		in.target.Field = name[in.Parts]
		in.Parts++
	}
	v, declared, err := n.valueOf(in)
	if err != nil {
		return nil, err
	}
	if declared != nil && !declared.IsRecord() {
		in.Declared = &declared.Column
	}
	in.constant, err = v.literal()
	if err != nil {
		return nil, err
	}
	return in, nil
}

func argumentNumber(name string) (int, bool) {
	digits, isNumbered := strings.CutPrefix(name, "$")
	number, err := strconv.Atoi(digits)
	return number, isNumbered && err == nil && number > 0
}

// valueOf returns the present value of an input, with its declared type or nil.
func (n *names) valueOf(in *input) (value, *bind.VariableType, error) {
	if in.target.Variable == nil {
		return n.numbered[in.number], nil, nil
	}
	return n.in.load(in.target)
}
