package typecheck

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar/jsonfn"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sqlstate"
)

// Orders makes ordered categoricals compare by their categories. Such a value has its plain type, and Traits.Order
// acts as its collation. Equality, functions and storage therefore need no rules of their own.
type Orders struct {
	types *Checker
	lists map[typedCategories]*categoryList
	// asSorted makes every comparison with a categorical follow the order of ORDER BY.
	asSorted bool
}

// CompareAsSorted makes a value that is no category greater than all categories, until restore is called. Such
// comparisons form a total order, which an ASOF JOIN needs to find the nearest row.
func (o *Orders) CompareAsSorted() (restore func()) {
	was := o.asSorted
	o.asSorted = true
	return func() { o.asSorted = was }
}

type typedCategories struct {
	categories catalog.Categories
	typeName   string
}

// categoryList has categories as values of a type.
type categoryList struct {
	values planner.Expr // a constant array
	count  int
	// ascending says that the type's own order agrees, so that no expression needs to change.
	ascending bool
}

// firstRank precedes the code points that stand for the categories in keys. It is above the surrogates, and leaves
// room for more categories than a table's definition can hold.
const firstRank = 0x10000

var escapeElement = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// parseLabels returns an array of the values with some texts.
func parseLabels(labels []string, dt arrow.DataType) (*planner.Literal, error) {
	quoted := make([]string, len(labels))
	for i, label := range labels {
		quoted[i] = `"` + escapeElement.Replace(label) + `"`
	}
	text := &planner.Literal{Value: "{" + strings.Join(quoted, ",") + "}", DataType: catalog.Text}
	return ir.Evaluate(CastIn(utc, text, arrow.ListOf(dt)))
}

// DeclareCategories checks the categories that a client has given a column, and records them in their canonical form.
func DeclareCategories(c *catalog.Column, categories catalog.Categories) error {
	if dt := c.Type; !sqltype.IsText(dt) && !sqltype.IsNumber(dt) && dt.ID() != arrow.DATE32 && dt.ID() != arrow.TIMESTAMP {
		return sqlstate.New(sqlstate.FeatureNotSupported, "column %q of type %s cannot have categories", c.Name, catalog.TypeName(dt)).
			WithHint("Convert it to text, a number, a date or a timestamp.")
	}
	labels := categories.Labels()
	if len(labels) == 0 || len(slices.Compact(slices.Sorted(slices.Values(labels)))) < len(labels) {
		return sqlstate.New(sqlstate.InvalidParameter, "the categories of column %q are not a JSON array of different strings", c.Name).
			WithHint(`List them in ascending order, as in ["low", "high"].`)
	}
	c.SetCategories(catalog.NewCategories(labels))
	_, err := parseLabels(labels, c.Type)
	return err
}

func (o *Orders) list(categories catalog.Categories, dt arrow.DataType) (*categoryList, error) {
	leaf, _ := coltype.Leaf(pgtypes.Plain(dt))
	id := typedCategories{categories, catalog.TypeName(leaf)}
	if known := o.lists[id]; known != nil {
		return known, nil
	}
	labels := categories.Labels()
	values, err := parseLabels(labels, leaf)
	if err != nil {
		return nil, err
	}
	sorted, err := o.types.Call("list_sort", []planner.Expr{values}, -1)
	if err != nil {
		return nil, err
	}
	if o.lists == nil {
		o.lists = map[typedCategories]*categoryList{}
	}
	o.lists[id] = &categoryList{values, len(labels), planner.EqualExpr(sorted, values)}
	return o.lists[id], nil
}

// position returns the number of a value's category. It is NULL for other values.
func (l *categoryList) position(e planner.Expr) planner.Expr {
	return &planner.Call{Func: "array_position", Args: []planner.Expr{l.values, e}, DataType: catalog.Integer, Null: true}
}

// Of returns the categories of an expression, or ByValue.
func (o *Orders) Of(e planner.Expr) catalog.Categories {
	return o.types.Traits[e].Ordering(e.Type())
}

// Set replaces the categories of an expression, and returns it.
func (o *Orders) Set(e planner.Expr, categories catalog.Categories) planner.Expr {
	if t := o.types.Traits[e]; t.Order != categories {
		t.Order = categories
		o.types.Traits.Set(e, t)
	}
	return e
}

// Shared returns the categories of a value that is one of some expressions. Each must have these categories, or be
// NULL or a constant among them.
func (o *Orders) Shared(exprs ...planner.Expr) catalog.Categories {
	at := slices.IndexFunc(exprs, func(e planner.Expr) bool { return o.Of(e) != "" })
	if at < 0 {
		return ""
	}
	categories := o.Of(exprs[at])
	for _, e := range exprs {
		if o.Of(e) != categories && !o.types.Traits.Of(e).Null && !o.isCategory(e, categories) {
			return ""
		}
	}
	return categories
}

func (o *Orders) isCategory(e planner.Expr, categories catalog.Categories) bool {
	if categories == ByValue {
		return o.types.Traits.Of(e).Constant
	}
	if _, constant := e.(*planner.Literal); constant {
		e, _ = o.types.Convert(e, catalog.Text) // A constant without a text is no category.
	}
	text, ok := constantText(e)
	return ok && slices.Contains(categories.Labels(), text)
}

// Key returns a text that sorts as e does under some categories, or e itself if that needs no key. A key is one
// character for the rank, and then the value. Values that are no categories come last. An array gets an array of keys.
func (o *Orders) Key(e planner.Expr, categories catalog.Categories) (planner.Expr, error) {
	if categories == "" {
		return e, nil
	}
	if categories == ByValue {
		return o.valueKey(e)
	}
	list, err := o.list(categories, e.Type())
	if err != nil || list.ascending {
		return e, err
	}
	if e.Type().ID() == arrow.LIST {
		key, err := o.Key(elementOf(e), categories)
		if err != nil {
			return nil, err
		}
		return mapElements(e, key), nil
	}
	return evaluatedOnce([]planner.Expr{e}, func(v []planner.Expr) (planner.Expr, error) {
		rank := &planner.Call{Func: "coalesce", Args: []planner.Expr{list.position(v[0]), IntegerLiteral(list.count + 1)}, DataType: catalog.Integer}
		code := &planner.Call{Func: "+", Args: []planner.Expr{rank, IntegerLiteral(firstRank)}, DataType: catalog.Integer}
		prefix, err := o.types.Call("chr", []planner.Expr{code}, -1)
		if err != nil {
			return nil, err
		}
		return o.types.Operators.Concatenate(prefix, v[0], -1)
	})
}

// Value reverses Key. dt is the type of the values, or of an array of them.
func (o *Orders) Value(key planner.Expr, categories catalog.Categories, dt arrow.DataType) (planner.Expr, error) {
	if key.Type().ID() == arrow.LIST {
		value, err := o.Value(elementOf(key), categories, dt)
		if err != nil {
			return nil, err
		}
		return mapElements(key, value), nil
	}
	var text planner.Expr
	var err error
	if categories == ByValue {
		text, err = o.types.CallInternal(jsonfn.ValueOfSortKey, []planner.Expr{key}, -1)
	} else {
		text, err = o.types.Call("substr", []planner.Expr{key, IntegerLiteral(2)}, -1)
	}
	if err != nil {
		return nil, err
	}
	leaf, _ := coltype.Leaf(dt)
	return o.types.Convert(text, leaf)
}

// Choose applies a function that picks or sorts values of one type, such as GREATEST, to their keys.
func (o *Orders) Choose(values []planner.Expr, categories catalog.Categories, apply func([]planner.Expr) (planner.Expr, error)) (e planner.Expr, err error) {
	keys := make([]planner.Expr, len(values))
	for i, v := range values {
		keys[i], err = o.Key(v, categories)
		if err != nil {
			return nil, err
		}
	}
	if e, err = apply(keys); err != nil || keys[0] == values[0] {
		return e, err
	}
	return o.Value(e, categories, values[0].Type())
}

// compared returns the categories by which an operator compares two operands. Two different orders cancel each other.
func (o *Orders) compared(op string, left, right planner.Expr) catalog.Categories {
	if op != "<" && op != "<=" && op != ">" && op != ">=" {
		return ""
	}
	switch l, r := o.Of(left), o.Of(right); {
	case l == "":
		return r
	case r == "" || l == r:
		return l
	}
	return ""
}

// compare compares two values by their categories. A plain value that is no category compares as its type does.
func (o *Orders) compare(op string, operands []planner.Expr, categories catalog.Categories, location int32) (planner.Expr, error) {
	if categories == ByValue {
		return o.compareNumbers(op, operands, location)
	}
	dt, _ := sqltype.Common(operands[0].Type(), operands[1].Type()) // Decimals may still differ.
	list, err := o.list(categories, dt)
	if err != nil {
		return nil, err
	}
	// Two categoricals compare as they sort.
	byKeys := o.asSorted || dt.ID() == arrow.LIST || o.Of(operands[0]) == categories && o.Of(operands[1]) == categories
	for i := 0; i < len(operands) && !list.ascending; i++ {
		operands[i], err = o.types.Convert(operands[i], dt)
		if err == nil && byKeys {
			operands[i], err = o.Key(operands[i], categories)
		}
		if err != nil {
			return nil, err
		}
	}
	if list.ascending || byKeys {
		return o.types.Call(op, operands, location)
	}
	return evaluatedOnce(operands, func(v []planner.Expr) (planner.Expr, error) {
		plain, err := o.types.Call(op, v, location)
		if err != nil {
			return nil, err
		}
		ranked := &planner.Call{Func: op, Args: []planner.Expr{list.position(v[0]), list.position(v[1])}, DataType: catalog.Boolean, Null: true}
		return o.types.Call("coalesce", []planner.Expr{ranked, plain}, location)
	})
}

// evaluatedOnce builds an expression that uses its operands several times. Unlike Let, it shares all operands or none,
// so they may be values of an enclosing Let.
func evaluatedOnce(operands []planner.Expr, build func([]planner.Expr) (planner.Expr, error)) (planner.Expr, error) {
	if !slices.ContainsFunc(operands, func(e planner.Expr) bool { return needsSharing(e, 2) }) {
		return build(operands)
	}
	values := make([]planner.Expr, len(operands))
	for i, e := range operands {
		values[i] = planner.LetValue(i, e)
	}
	body, err := build(values)
	if err != nil {
		return nil, err
	}
	return planner.Let(operands, body), nil
}
