package objectfn

import (
	"encoding/json"
	"strconv"
	"sync"
	"unsafe"
	"weak"

	"skein/internal/exec/kernel"
)

// Keys are the objects that a call asks about.
type Keys struct {
	OIDs []int64
	// Names has each name as its dotted parts.
	Names [][]string
}

// Add adds the name or the oid that a text gives for an object of a class.
func (k *Keys) Add(class Class, text string) {
	if oid, err := strconv.ParseInt(text, 10, 64); err == nil {
		k.OIDs = append(k.OIDs, oid)
	} else if parts := class.split(text); len(parts) > 0 {
		k.Names = append(k.Names, parts)
	}
}

// Lazy stands for the JSON of a Directory in a plan. It is a planner.LazyText.
type Lazy struct {
	Class Class
	// Subject says what the directory has, and Scope whose view of the catalog that is.
	Subject, Scope string
	// ByName says that a key may be a name, whose lookup can fail.
	ByName bool
	// List returns a directory that answers for the keys as the whole one does. Nil asks for the whole one.
	// It must be safe for concurrent use.
	List func(*Keys) (Directory, error)

	// The last result of Text is kept only while a caller has it, because the plan cache does not count its bytes.
	mu     sync.Mutex
	text   weak.Pointer[byte]
	length int
}

func (l *Lazy) String() string { return "<" + l.Subject + ">" }

// Identity implements planner.LazyText.
func (l *Lazy) Identity() string { return l.Subject + "\x00" + l.Scope }

// Total implements planner.LazyText.
func (l *Lazy) Total() bool { return !l.ByName }

// Text returns the JSON of the whole directory. All calls and fragments of a plan share one copy.
func (l *Lazy) Text() (string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if first := l.text.Value(); first != nil {
		return unsafe.String(first, l.length), nil
	}
	d, err := l.List(nil)
	if err != nil {
		return "", err
	}
	encoded, err := json.Marshal(d)
	if err != nil {
		return "", err
	}
	l.text, l.length = weak.Make(&encoded[0]), len(encoded)
	return unsafe.String(&encoded[0], len(encoded)), nil
}

// Kernel returns Find with this directory. It lists the objects of a batch at once, unless its last list has them all.
func (l *Lazy) Kernel() kernel.Func {
	var objects *finder
	listed := map[string]bool{}
	return func(f *kernel.Frame) error {
		rows, known := f.Rows(), true
		for i := 0; known && i < len(rows); i++ {
			known = listed[string(f.Args[0].BytesAt(int(rows[i])))]
		}
		if !known {
			var keys Keys
			texts := map[string]bool{}
			for _, row := range rows {
				if text := f.Args[0].BytesAt(int(row)); !texts[string(text)] {
					texts[string(text)] = true
					keys.Add(l.Class, string(text))
				}
			}
			d, err := l.List(&keys)
			if err != nil {
				return err
			}
			objects, listed = newFinder(d), texts
		}
		return f.Text(func(dst []byte, i int) ([]byte, error) {
			value, err := objects.find(string(f.Args[0].BytesAt(i)))
			return append(dst, value...), err
		})
	}
}
