package catalog

// The index methods that have no key to look up. They need the gate compat.IndexMethods.
const (
	GIN  = "gin"
	GiST = "gist"
	BRIN = "brin"
)

// IsKeylessMethod reports whether an index method is one of GIN, GiST and BRIN.
func IsKeylessMethod(method string) bool { return method == GIN || method == GiST || method == BRIN }

// Keyless reports whether the index finds no rows by their key. Writes ignore such an index, and only its parts with
// Trigrams store anything.
func (x Index) Keyless() bool { return IsKeylessMethod(x.Options.Method) }

// Trigrams reports whether a part of an index has a filter of n-grams.
func (k KeyOptions) Trigrams() bool { return k.Class == "gin_trgm_ops" || k.Class == "gist_trgm_ops" }
