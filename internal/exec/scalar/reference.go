package scalar

import (
	"slices"
	"strings"
)

// FunctionDoc is one line of the function reference.
type FunctionDoc struct {
	Name       string   // canonical name or operator symbol
	Aliases    []string // other accepted names
	Signatures []string // e.g. "substring(text, integer, integer) -> text"
	Doc        string
}

// FunctionDocs describes every function, sorted by name, operators first.
func FunctionDocs() []FunctionDoc {
	var docs []FunctionDoc
	for name, f := range functions() {
		if name != f.Name || f.Internal {
			continue
		}
		d := FunctionDoc{Name: f.Name, Aliases: f.Aliases, Doc: f.Doc}
		for _, o := range f.Overloads {
			d.Signatures = append(d.Signatures, f.spell(&o))
		}
		docs = append(docs, d)
	}
	slices.SortFunc(docs, func(a, b FunctionDoc) int { return strings.Compare(a.Name, b.Name) })
	return docs
}

// spell prints one overload as users read it.
func (f *Function) spell(o *Overload) string {
	names := make([]string, len(o.Params))
	for i, p := range o.Params {
		names[i] = p.String()
		if i < len(o.Names) {
			names[i] = o.Names[i] + " " + names[i]
		}
		if d := i - len(o.Params) + len(o.Defaults); d >= 0 {
			names[i] += " = '" + o.Defaults[d] + "'"
		}
	}
	if o.Variadic {
		names = append(names, "...")
	}
	head := f.Name + "(" + strings.Join(names, ", ") + ")"
	if f.Infix {
		switch len(names) {
		case 1:
			head = f.Name + " " + names[0]
			if strings.HasPrefix(f.Name, "is ") {
				head = names[0] + " " + f.Name
			}
		case 2:
			head = names[0] + " " + f.Name + " " + names[1]
		}
	}
	if f.SetReturning {
		return head + " -> setof " + strings.TrimSuffix(o.Result.Name, "[]")
	}
	return head + " -> " + o.Result.Name
}
