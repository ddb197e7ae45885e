package jsonpath

import (
	"bytes"
	"iter"
	"strconv"

	"skein/internal/base/jsondoc"
	"skein/sqlstate"
)

// children yields the elements of an array or the values of an object.
func (it Item) children() iter.Seq[Item] {
	return func(yield func(Item) bool) {
		for v := it.value.First(); v.Exists(); v = v.Next() {
			if it.JSON[0] == '{' {
				v = v.Next()
			}
			if !yield(itemOf(v)) {
				return
			}
		}
	}
}

// run applies the steps from n on to an item, and appends the results to out. If out is nil, it
// returns errFound for the first result.
func (e *Evaluator) run(n *node, it Item, out *[]Item) error {
	switch {
	case n == nil && out == nil:
		return errFound
	case n == nil:
		*out, e.items = append(*out, it), e.items+1
		return e.tick()
	case !e.lax || it.JSON[0] != '[' || !n.unwraps():
		return e.step(n, it, out)
	}
	for element := range it.children() {
		if err := e.step(n, element, out); err != nil {
			return err
		}
	}
	return nil
}

// unwraps reports whether lax mode applies a step to each element of an array.
func (n *node) unwraps() bool {
	return n.op == opMember || n.op == opMembers || n.op == opFilter || n.op == opMethod && !n.method.takesArray
}

// step is run without unwrapping.
func (e *Evaluator) step(n *node, it Item, out *[]Item) (err error) {
	if err := e.tick(); err != nil {
		return err
	}
	switch n.op {
	case opLiteral:
		it = Item{JSON: n.text}
	case opRoot:
		it = e.root
	case opCurrent:
		it = e.current
	case opLast:
		it = e.integer(int64(e.last))
	case opVariable:
		it, err = e.variable(n)
	case opMember:
		if it.kind() == jsondoc.Object {
			if v := it.value.Field(n.text); v.Exists() {
				return e.run(n.next, itemOf(v), out)
			}
		}
		return e.mismatch(memberNotFound, n, "an object with that key", it)
	case opMembers, opElements:
		return e.wildcard(n, it, out)
	case opSubscripts:
		return e.subscripts(n, it, out)
	case opDescendants:
		outer := e.tolerant
		e.tolerant = true
		err = e.descend(n, it, 0, out)
		e.tolerant = outer
		return err
	case opFilter:
		outer := e.current
		e.current = it
		passes, err := e.test(n.args[0], it)
		e.current = outer
		if passes != yes || err != nil {
			return err
		}
	case opMethod:
		if n.method.apply == nil {
			return e.keyValue(n, it, out)
		}
		it, err = n.method.apply(e, n, it)
	case opSign:
		return e.sign(n, it, out)
	case opProduct, opSum:
		it, err = e.arithmetic(n, it)
	default:
		var result truth
		result, err = e.test(n, it)
		it = truthItems[result]
	}
	if err != nil || it.JSON == nil {
		return err
	}
	return e.run(n.next, it, out)
}

func (e *Evaluator) integer(n int64) Item { return e.keep(strconv.AppendInt(e.computed, n, 10)) }

func (e *Evaluator) variable(n *node) (Item, error) {
	if e.Variables.Exists() {
		if v := e.Variables.Field(n.text); v.Exists() {
			return itemOf(v), nil
		}
		e.texts[0] = append(append(e.texts[0][:0], DatetimePrefix...), n.text...)
		switch v := e.Variables.Field(e.texts[0]); {
		case !v.Exists():
		case v.Kind() == jsondoc.Null:
			return itemOf(v), nil
		case v.IsString([]byte("infinity")), v.IsString([]byte("-infinity")):
			return Item{}, sqlstate.New(sqlstate.FeatureNotSupported, "an infinite value of jsonpath variable %q is not supported", n.text).
				WithHint("Compare it with the result of JSON_VALUE instead.")
		default:
			return e.toDatetime(n, itemOf(v), 0)
		}
	}
	return Item{}, sqlstate.New(sqlstate.UndefinedObject, "could not find jsonpath variable %q", n.text).
		WithHint("Give its value in the argument vars, or with PASSING.")
}

func (e *Evaluator) wildcard(n *node, it Item, out *[]Item) error {
	switch kind := it.kind(); {
	case n.op == opMembers && kind != jsondoc.Object:
		return e.mismatch(objectNotFound, n, "an object", it)
	case n.op == opMembers || kind == jsondoc.Array:
	case e.lax:
		return e.run(n.next, it, out)
	default:
		return e.mismatch(arrayNotFound, n, "an array", it)
	}
	for child := range it.children() {
		if err := e.run(n.next, child, out); err != nil {
			return err
		}
	}
	return nil
}

func (e *Evaluator) descend(n *node, it Item, level int, out *[]Item) error {
	leaf, err := it.kind().Scalar(), e.tick()
	if err == nil && (level >= n.from || leaf && level > 0 && n.from == lastLevel && n.to == lastLevel) {
		err = e.run(n.next, it, out)
	}
	if err != nil || leaf || level >= n.to {
		return err
	}
	for child := range it.children() {
		if err := e.descend(n, child, level+1, out); err != nil {
			return err
		}
	}
	return nil
}

func (e *Evaluator) subscripts(n *node, it Item, out *[]Item) error {
	array, last := it.kind() == jsondoc.Array, 0
	if array {
		last = it.value.Len() - 1
	} else if !e.lax {
		return e.mismatch(arrayNotFound, n, "an array", it)
	}
	defer func(outer int) { e.last = outer }(e.last)
	e.last = last
	for i := 0; i < len(n.args); i += 2 {
		from, err := e.index(n.args[i], it)
		to := from
		if err == nil && n.args[i+1] != nil {
			to, err = e.index(n.args[i+1], it)
		}
		if err == nil && (from < 0 || from > to || to > last) {
			err = e.mismatch(invalidSubscript, n, "an array with these elements", it)
		}
		switch from, to = max(from, 0), min(to, last); {
		case err != nil || from > to:
		case array:
			for v := it.value.Element(from); from <= to && err == nil; v, from = v.Next(), from+1 {
				err = e.run(n.next, itemOf(v), out)
			}
		default:
			err = e.run(n.next, it, out)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (e *Evaluator) index(n *node, it Item) (int, error) {
	defer e.release(e.depth)
	items, err := e.collect(n, it)
	if err != nil {
		return 0, err
	}
	if len(items) == 1 && items[0].kind() == jsondoc.Number {
		whole, _, _ := bytes.Cut(items[0].JSON, point)
		if index, err := strconv.ParseInt(string(whole), 10, 32); err == nil {
			return int(index), nil
		}
	}
	return 0, e.fail(invalidSubscript, "a jsonpath subscript must be a single number in the range of type integer")
}

func (e *Evaluator) sign(n *node, it Item, out *[]Item) error {
	defer e.release(e.depth)
	items, err := e.operand(n.args[0], it)
	for i := 0; i < len(items) && err == nil; i++ {
		switch x := items[i]; {
		case x.kind() == jsondoc.Number && n.name == "-":
			err = e.run(n.next, e.keep(appendNegated(e.computed, x.JSON)), out)
		case x.kind() == jsondoc.Number:
			err = e.run(n.next, x, out)
		case out != nil || n.next != nil:
			err = e.refuse(numberNotFound, n, "a number", x)
		}
	}
	return err
}

func (e *Evaluator) arithmetic(n *node, it Item) (_ Item, err error) {
	defer e.release(e.depth)
	var sides [2][]Item
	for i := range sides {
		sides[i], err = e.operand(n.args[i], it)
		if err != nil {
			return it, err
		}
	}
	for _, side := range sides {
		if len(side) != 1 || side[0].kind() != jsondoc.Number {
			return it, e.fail(singletonRequired, "each operand of an arithmetic operator in a jsonpath must be a single number")
		}
	}
	if (n.name == "/" || n.name == "%") && isZero(sides[1][0].JSON) {
		return it, e.fail(sqlstate.DivisionByZero, "division by zero")
	}
	return e.number(arithmetic[n.name](valueOf(sides[0][0].JSON), valueOf(sides[1][0].JSON)))
}
