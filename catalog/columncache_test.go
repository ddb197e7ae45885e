package catalog

import (
	"fmt"
	"reflect"
	"testing"
)

func TestCachedColumnsEqualDecodedOnes(t *testing.T) {
	check := func(name, rest string) {
		text := []byte(`{"name":"` + name + `","type":` + rest + `}`)
		got, err := decodedColumns.decode(text)
		if want, wantErr := decodeColumn(text); !reflect.DeepEqual(got, want) || (err == nil) != (wantErr == nil) {
			t.Fatalf("%s: %+v, %v, want %+v, %v", text, got, err, want, wantErr)
		}
	}
	for _, rest := range []string{`"decimal(9,2)","nullable":true`, `"text","Name":"a"`, `"text","n\u0061me":"a"`, `"text","unknown":1`, `"none"`} {
		for _, name := range []string{"a", "b", "", `q\"`, "é", "\xff", "\n"} {
			check(name, rest)
		}
	}
	for id := range len(decodedColumns.slots) + 100 {
		check("a", fmt.Sprintf(`"text","id":%d`, id))
	}
}
