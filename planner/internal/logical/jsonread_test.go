package logical

import (
	"testing"

	"skein/catalog"
)

func TestParsesJSONArray(t *testing.T) {
	for _, c := range []struct {
		function, argument string
		want               bool
	}{
		{"->", "0", false}, {"->", "a[0]", false}, {"jsonb_extract_path", "a", false}, {"jsonb_extract_path", "-1", true},
		{"@?", "$.a.b", false}, {"@?", "$.a[*]", true}, {"@@", "$.a[0] == 2", true}, {"json_extract_string", "$.a[0]", true},
	} {
		args := []Expr{&Column{DataType: catalog.JSONB}, &Literal{Value: c.argument, DataType: catalog.Text}}
		if got := ParsesJSONArray(&Call{Func: c.function, Args: args}); got != c.want {
			t.Errorf("%s of %q gives %v", c.function, c.argument, got)
		}
	}
}
