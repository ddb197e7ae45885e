package compiler

import (
	"slices"

	"skein/catalog"
	"skein/gateway/system"
	"skein/internal/base/compat"
	"skein/internal/privilege"
	"skein/sql/bind"
)

func (c *binding) ObjectsNamed(kind privilege.Kind, schema, name string) (found []*catalog.Object, _ error) {
	meta := c.in.Catalog(c.snapshot())
	for _, in := range c.in.Schemas(schema) {
		for _, o := range meta.Objects {
			if o.Name != name || o.Schema != in || o.Kind() != kind || slices.ContainsFunc(found, o.SameSignature) {
				continue
			}
			if err := meta.AccessOf(c.in.Role).Schema(in, privilege.Usage); err == nil {
				found = append(found, o)
			} else if schema != "" {
				return nil, err
			}
		}
	}
	return found, nil
}

func (c relationCatalog) Object(id catalog.ObjectID) *catalog.Object {
	return c.in.Catalog(c.snapshot()).Object(id)
}

func (c relationCatalog) RequireObject(o *catalog.Object, wanted privilege.Set, view *catalog.Table) error {
	if !c.sources.bound && !slices.Contains(c.sources.relations, resolution{object: o}) {
		c.sources.relations = append(c.sources.relations, resolution{object: o})
	}
	if c.in.Role == privilege.System && view == nil || wanted == 0 {
		return nil
	}
	need := privilege.Need{Object: privilege.Object{Kind: o.Kind(), ID: uint64(o.ID)}, Privileges: wanted, Role: c.in.Role}
	if view != nil {
		need.View = uint64(view.ID)
	}
	return c.need(need)
}

func (c infoCatalog) FunctionOID(o *catalog.Object) int64 {
	state := c.state()
	return state.FunctionOID(o)
}

func (c infoCatalog) FunctionTexts(describer string) []bind.ObjectText {
	return system.FunctionTexts(c.describedState(), describer)
}

func (c upgradeCatalog) Compatibility() compat.Cluster {
	return c.compiler.cluster.Current().Meta.Compatibility
}

func (c sessionCatalog) WithSearchPath(path []string) bind.Catalog {
	return c.compiler.catalog(c.in.WithSearchPath(path), c.sources)
}
