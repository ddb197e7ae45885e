package assign

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
)

// AsJSON returns the conversion of a client's nested value to a JSON document, or nil if a
// cast applies. Structs also become JSON as text, because a cast would drop their field names.
func AsJSON(value planner.Expr, to arrow.DataType) planner.Expr {
	call := func(dt arrow.DataType) planner.Expr {
		return &planner.Call{Func: "to_" + dt.String(), Args: []planner.Expr{value}, DataType: dt, Null: true}
	}
	element := value.Type()
	for element.ID() == arrow.LIST {
		element = element.(*arrow.ListType).Elem()
	}
	switch {
	case coltype.IsJSON(to) && coltype.IsNested(value.Type()):
		return call(to)
	case to.ID() == arrow.STRING && element.ID() == arrow.STRUCT:
		return &planner.Cast{Arg: call(catalog.JSON), DataType: to}
	}
	return nil
}
