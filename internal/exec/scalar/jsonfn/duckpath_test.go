package jsonfn

import (
	"testing"

	"skein/internal/base/jsondoc"
)

func FuzzDuckPath(f *testing.F) {
	for _, seed := range []string{`$.a[#-1]."b c"`, `/a/0/~1`, `$.`, `$[`, `$."`, `$..a`, `a`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, path []byte) {
		var full, empty jsondoc.Parser
		a, _ := full.Parse([]byte(`{"a": [1, {"b c": "\n"}], "": []}`))
		b, _ := empty.Parse(jsonNull)
		_, errA := followDuckPath(a, path)
		_, errB := followDuckPath(b, path)
		if (errA == nil) != (errB == nil) {
			t.Fatalf("the validity of %q depends on the document: %v, %v", path, errA, errB)
		}
	})
}
