package dbstate

import (
	"hash/crc32"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/types/coltype"
)

// normalizer clears the fields in which two clusters differ, and replaces each id by a hash of its object's name.
// Decoded columns may share what they point to, so it copies that first.
type normalizer struct {
	tables  map[catalog.TableID]catalog.TableID
	objects map[catalog.ObjectID]catalog.ObjectID
}

func newNormalizer(dump *metastore.MetaSnapshot) normalizer {
	n := normalizer{map[catalog.TableID]catalog.TableID{}, map[catalog.ObjectID]catalog.ObjectID{}}
	for _, r := range slices.Concat(dump.Tables, dump.Views) {
		n.tables[r.ID] = catalog.TableID(crc32.ChecksumIEEE([]byte(r.QualifiedName())))
	}
	for _, o := range dump.Objects {
		n.objects[o.ID] = catalog.ObjectID(crc32.ChecksumIEEE([]byte(objectName(o))))
	}
	return n
}

func objectName(o *catalog.Object) string {
	if o.Function == nil {
		return "type " + o.Schema + "." + o.Name
	}
	name := "function " + o.Schema + "." + o.Name
	for _, p := range o.Function.Params {
		name += " " + catalog.TypeName(p.Type)
	}
	return name
}

func mapped[T any](from []T, f func(T) T) (to []T) {
	for _, v := range from {
		to = append(to, f(v))
	}
	return to
}

// edited returns a changed copy, or nil for nil.
func edited[T any](v *T, edit func(*T)) *T {
	if v != nil {
		v = new(*v)
		edit(v)
	}
	return v
}

func (n normalizer) relation(r *catalog.Table) *catalog.Table {
	r.ID, r.Version, r.Layout, r.WriteEpoch, r.Defined, r.Replicas, r.ACL, r.Lock = 0, 0, 0, 0, 0, 0, nil, nil
	r.SortKeyVersion, r.Origin = 0, 0
	if r.Keyless() { // Any tablet may hold any row.
		r.Tablets = nil
	}
	r.Tablets = mapped(r.Tablets, func(t catalog.Tablet) catalog.Tablet {
		return catalog.Tablet{BucketLow: t.BucketLow, BucketHigh: t.BucketHigh, KeyLow: t.KeyLow, KeyHigh: t.KeyHigh}
	})
	r.Columns, r.Checks, r.View = mapped(r.Columns, n.column), mapped(r.Checks, n.check), n.view(r.View)
	for i, key := range r.ForeignKeys {
		r.ForeignKeys[i].Parent = n.tables[key.Parent]
	}
	for i, index := range r.Indexes {
		r.Indexes[i].Calls = n.calls(index.Calls)
	}
	if r.RowSecurity != nil {
		r.RowSecurity.Policies = mapped(r.RowSecurity.Policies, func(p catalog.Policy) catalog.Policy {
			p.Using, p.Check = n.view(p.Using), n.view(p.Check)
			return p
		})
	}
	return r
}

func (n normalizer) column(c catalog.Column) catalog.Column {
	c.Added, c.Type, c.Sequence, c.Calls, c.Domain = 0, n.dataType(c.Type), n.sequence(c.Sequence), n.calls(c.Calls), n.object(c.Domain)
	return c
}

func (n normalizer) dataType(t arrow.DataType) arrow.DataType {
	switch t := t.(type) {
	case *coltype.EnumType:
		return coltype.NewEnum(0, t.Schema, t.TypeName, t.Values)
	case *arrow.ListType:
		return arrow.ListOf(n.dataType(t.Elem()))
	case *arrow.StructType:
		return arrow.StructOf(mapped(t.Fields(), func(f arrow.Field) arrow.Field {
			f.Type = n.dataType(f.Type)
			return f
		})...)
	}
	return t
}

func (n normalizer) check(c catalog.Check) catalog.Check {
	c.Calls = n.calls(c.Calls)
	return c
}

func (n normalizer) calls(c *catalog.Calls) *catalog.Calls {
	return edited(c, func(c *catalog.Calls) { c.Named, c.Inner = mapped(c.Named, n.object), mapped(c.Inner, n.object) })
}

func (n normalizer) sequence(q *catalog.Sequence) *catalog.Sequence {
	return edited(q, func(q *catalog.Sequence) { q.ID, q.Version, q.OwnerTable = 0, 0, n.tables[q.OwnerTable] })
}

func (n normalizer) view(v *catalog.View) *catalog.View {
	return edited(v, func(v *catalog.View) {
		v.Sources = mapped(v.Sources, func(s catalog.ViewSource) catalog.ViewSource {
			s.Table = n.tables[s.Table]
			return s
		})
		v.Objects = mapped(v.Objects, func(u catalog.ObjectUse) catalog.ObjectUse {
			u.ID = n.objects[u.ID]
			return u
		})
	})
}

func (n normalizer) object(o *catalog.Object) *catalog.Object {
	return edited(o, func(o *catalog.Object) {
		o.ID, o.Revision, o.Relabeled, o.ACL = 0, 0, 0, nil
		o.Function = edited(o.Function, func(f *catalog.Function) {
			f.Params, f.Results, f.Body = mapped(f.Params, n.column), mapped(f.Results, n.column), *n.view(&f.Body)
		})
		o.Domain = edited(o.Domain, func(d *catalog.Domain) {
			d.Base, d.Checks, d.Epoch = n.column(d.Base), mapped(d.Checks, n.check), 0
		})
	})
}
