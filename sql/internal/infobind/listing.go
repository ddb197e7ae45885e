package infobind

import (
	"context"
	"encoding/json"

	"skein/catalog"
	"skein/internal/exec/scalar/objectfn"
	"skein/planner"
	"skein/sql/internal/bindenv"
)

// listing describes the directory in which a function finds its result.
type listing struct {
	// subject must differ between listings whose directories differ.
	subject string
	// class is set if the directory comes from a DirectoryCatalog.
	class objectfn.Class
	// byName says that a key may be the name of an object.
	byName bool
	// asked, unless nil, converts the keys of the directory to those of the catalog.
	asked func(*objectfn.Keys) *objectfn.Keys
	// list may run when the statement does, so it must not use the Binder.
	list func(context.Context, *bindenv.Env) (objectfn.Directory, error)
}

// objectsOf returns the listing of a class of objects, whose directory edit changes.
func objectsOf(class objectfn.Class, subject string, byName bool, edit func(*objectfn.Directory)) listing {
	return listing{subject: string(class) + " " + subject, class: class, byName: byName,
		list: func(ctx context.Context, env *bindenv.Env) (objectfn.Directory, error) {
			d, err := env.Info.Directory.Directory(ctx, class)
			edit(&d)
			return d, err
		}}
}

// looksUp reports whether the catalog can answer for single objects.
func (b *Binder) looksUp() bool { return b.env.Info.Lookups != nil && b.env.Info.Lookups.LooksUp() }

func textLiteral(s string) planner.Expr { return &planner.Literal{Value: s, DataType: catalog.Text} }

// lookUp returns the value that a directory has for a name, or for the digits of an oid. It is NULL if there is none.
func (b *Binder) lookUp(key planner.Expr, l listing, location int32) (planner.Expr, error) {
	found, err := b.valueIn(key, l, location)
	if err != nil {
		return nil, err
	}
	return b.At(&planner.Call{Func: "nullif", Args: []planner.Expr{found, textLiteral("")}, DataType: catalog.Text, Null: true}, location), nil
}

// among returns whether an oid is one of those that list returns. It is NULL for NULL.
func among(b *Binder, oid planner.Expr, subject string, list func(context.Context, *bindenv.Env) ([]int64, error), location int32) (planner.Expr, error) {
	l := listing{subject: subject, list: func(ctx context.Context, env *bindenv.Env) (d objectfn.Directory, _ error) {
		oids, err := list(ctx, env)
		for _, oid := range oids {
			d.Objects = append(d.Objects, objectfn.Object{OID: oid, Value: "t"})
		}
		return d, err
	}}
	found, err := b.valueIn(&planner.Cast{Arg: oid, DataType: catalog.Text}, l, location)
	if err != nil {
		return nil, err
	}
	return b.At(&planner.Call{Func: "<>", Args: []planner.Expr{found, textLiteral("")}, DataType: catalog.Boolean, Null: found.Nullable()}, location), nil
}

// valueIn returns the call of objectfn.Find.
func (b *Binder) valueIn(key planner.Expr, l listing, location int32) (_ planner.Expr, err error) {
	if l.class != "" {
		if _, err := b.directories(location); err != nil {
			return nil, err
		}
	}
	directory := &planner.Literal{DataType: catalog.Text}
	if b.looksUp() {
		directory.Value = lazyDirectory(b, l)
	} else {
		directory.Value, err = wholeDirectory(b, l)
		if err != nil {
			return nil, err
		}
	}
	return b.types.CallInternal(objectfn.Find, []planner.Expr{key, directory}, location)
}

// objectsPerStep is how many objects of a directory count as one expression of a statement.
const objectsPerStep = 8

// wholeDirectory returns the JSON of a directory.
func wholeDirectory(b *Binder, l listing) (string, error) {
	d, err := l.list(b.ctx, b.env)
	if err != nil {
		return "", err
	}
	encoded, err := json.Marshal(d)
	if err != nil {
		return "", err
	}
	return string(encoded), b.operands.Step(len(d.Objects) / objectsPerStep)
}

// lazyDirectory returns a directory that lists objects when rows ask for them, from the present version of the catalog.
func lazyDirectory(b *Binder, l listing) *objectfn.Lazy {
	pinned := b.env.Info.Lookups.Pin()
	ctx := context.Background() // A cached plan outlives the call that binds it.
	if owner, ok := bindenv.OwnerIn(b.ctx); ok {
		ctx, pinned.Scope = bindenv.AsOwner(ctx, owner), pinned.Scope+"\x00"+owner
	}
	list := func(keys *objectfn.Keys) (objectfn.Directory, error) {
		if keys != nil && l.asked != nil {
			keys = l.asked(keys)
		}
		return l.list(ctx, bindenv.New(ctx, pinned.About(keys)))
	}
	d := &objectfn.Lazy{Class: l.class, Subject: l.subject, Scope: pinned.Scope, ByName: l.byName, List: list}
	if known := pinned.Directories[d.Identity()]; known != nil && known.ByName == d.ByName {
		return known
	}
	if pinned.Directories != nil {
		pinned.Directories[d.Identity()] = d
	}
	return d
}
