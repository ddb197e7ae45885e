package reader

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// typedColumn is a column of a Parquet or Arrow file.
type typedColumn struct {
	*fileColumn
	info *fileInfo
	// used is the stored type, with the type NULL for the parts that have no value.
	used arrow.DataType
}

// unifyTypes gives the Parquet and Arrow columns of one name one type, where their structs
// differ in fields or a part has no value. A column whose values conflict stays as it is.
func (in *inspection) unifyTypes(ctx context.Context, infos []*fileInfo) error {
	declared := in.Table
	if declared == nil {
		declared = arrow.NewSchema(in.types, nil)
	}
	targets := newMatcher(declared)
	var groups [][]*typedColumn
	byName := map[string]int{}
	for _, info := range infos {
		for _, c := range info.columns {
			if c.stored == nil {
				continue
			}
			if at := targets.find(c.name); at >= 0 {
				if err := in.checkFields(info, c.name, c.stored, declared.Field(at).Type); err != nil {
					return inFile(info.file, err)
				}
				continue
			}
			name := strings.ToLower(c.name)
			if slices.ContainsFunc(info.columns, func(o *fileColumn) bool { return o != c && strings.EqualFold(o.name, name) }) {
				name = "=" + c.name // The file tells them apart by case.
			}
			if _, known := byName[name]; !known {
				byName[name], groups = len(groups), append(groups, nil)
			}
			groups[byName[name]] = append(groups[byName[name]], &typedColumn{c, info, c.stored})
		}
	}
	for _, group := range groups {
		differs := func(c *typedColumn) bool { return !arrow.TypeEqual(c.stored, group[0].stored) }
		if in.Table == nil && slices.ContainsFunc(group, differs) {
			if err := unify(ctx, group); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkFields refuses a struct field that the declared type lacks.
func (in *inspection) checkFields(info *fileInfo, path string, from, to arrow.DataType) error {
	if !coltype.IsNested(from) || from.ID() != to.ID() {
		return nil
	}
	sources, targets := coltype.Parts(from), coltype.Parts(to)
	for i, at := range matchFields(from, to) {
		inner := path
		if s, ok := from.(*arrow.StructType); ok {
			inner += "." + s.Field(i).Name
		}
		if at < 0 && !in.ignoreUnknown {
			return sqlstate.New(sqlstate.DatatypeMismatch, "the file has the field %s, which the type %s lacks", inner, catalog.TypeName(to)).
				WithHint("%s leaves it out.", in.Syntax.Option("ignore_unknown", "true"))
		}
		if at >= 0 {
			if err := in.checkFields(info, inner, sources[i], targets[at]); err != nil {
				return err
			}
		}
	}
	return nil
}

// unify gives the columns of a group their common type, if they have one.
func unify(ctx context.Context, group []*typedColumn) error {
	kinds, disputed := map[string]string{}, map[string]bool{}
	for _, c := range group {
		walkType("", c.stored, func(path string, dt arrow.DataType) {
			kind := dt.ID().String()
			if !coltype.IsNested(dt) {
				kind = catalog.TypeName(dt)
			}
			if other, known := kinds[path]; known && other != kind {
				disputed[path] = true
			}
			kinds[path] = kind
		})
	}
	probes, ctx := errgroup.WithContext(ctx)
	probes.SetLimit(concurrentFiles)
	for _, c := range group {
		probes.Go(func() error {
			if err := c.findUsed(ctx, disputed); err != nil {
				return inFile(c.info.file, err)
			}
			return nil
		})
	}
	if err := probes.Wait(); err != nil {
		return err
	}
	common, ok := arrow.DataType(arrow.Null), true
	for _, c := range group {
		if common, ok = mergeTypes(common, c.used, false); !ok {
			return nil // combine reports it
		}
	}
	if common.ID() == arrow.NULL {
		return nil
	}
	for _, c := range group {
		common, _ = mergeTypes(common, c.stored, true)
	}
	for _, c := range group {
		if arrow.TypeEqual(c.stored, common) {
			continue
		}
		c.stored = common
		for _, p := range c.info.parts {
			p.Bounds[c.from.Field].Range = nil
		}
	}
	return nil
}

// partPath names part i of a list or struct.
func partPath(path string, dt arrow.DataType, i int) string {
	if s, ok := dt.(*arrow.StructType); ok {
		return path + strconv.Quote(strings.ToLower(s.Field(i).Name))
	}
	return path + "[]"
}

func walkType(path string, dt arrow.DataType, visit func(path string, dt arrow.DataType)) {
	visit(path, dt)
	for i, part := range coltype.Parts(dt) {
		walkType(partPath(path, dt, i), part, visit)
	}
}

// findUsed sets c.used. Unless the statistics suffice, it reads the column until each conflicting part has had a value.
func (c *typedColumn) findUsed(ctx context.Context, disputed map[string]bool) (err error) {
	defer recovered(&err)
	vacant := map[string]bool{}
	walkType("", c.stored, func(path string, _ arrow.DataType) {
		if disputed[path] {
			vacant[path] = true
		}
	})
	for _, p := range c.info.parts {
		if p.Bounds[c.from.Field].Range != nil {
			return nil
		}
	}
	if len(vacant) > 0 && !c.valueless {
		defer hold(c.info.file)()
		file, err := openTypedFile(ctx, c.info.file, c.info.layout)
		if err != nil {
			return err
		}
		rows, err := file.Read(ctx, upTo(len(file.RowGroups())), []int{c.from.Field}, 1)
		if err != nil {
			return err
		}
		for err == nil && len(vacant) > 0 {
			var b *columnar.Batch
			if b, err = rows.Next(); b == nil {
				break
			}
			err = eachUsed("", b.Cols[0], upTo(b.Len), func(path string) { delete(vacant, path) })
		}
		if err = errors.Join(err, rows.Close()); err != nil {
			return err
		}
	}
	var prune func(path string, dt arrow.DataType) arrow.DataType
	prune = func(path string, dt arrow.DataType) arrow.DataType {
		switch {
		case vacant[path]:
			return arrow.Null
		case !coltype.IsNested(dt):
			return dt
		}
		return coltype.MapParts(dt, func(i int, part arrow.DataType) arrow.DataType { return prune(partPath(path, dt, i), part) })
	}
	c.used = prune("", c.stored)
	return nil
}

// eachUsed visits the parts of v that have a value in one of the given rows.
func eachUsed(path string, v *columnar.Vector, rows []int, visit func(path string)) error {
	v, err := v.Flatten()
	if err != nil {
		return err
	}
	if rows = presentRows(v, rows); len(rows) == 0 {
		return nil
	}
	visit(path)
	rows = childRows(v, rows)
	for i, child := range v.Children {
		if err := eachUsed(partPath(path, v.Type, i), child, rows, visit); err != nil {
			return err
		}
	}
	return nil
}

// mergeTypes returns the type that holds the values of a and b. Structs get the fields of
// both. With fill, b only replaces the parts of a that have the type NULL.
func mergeTypes(a, b arrow.DataType, fill bool) (_ arrow.DataType, ok bool) {
	switch {
	case a.ID() == arrow.NULL:
		return b, true
	case b.ID() == arrow.NULL, arrow.TypeEqual(a, b):
		return a, true
	case !coltype.IsNested(a) || a.ID() != b.ID():
		if fill {
			return a, true
		}
		common, err := scalar.CommonType(a, b)
		return common, err == nil
	}
	fields := slices.Clone(a.(arrow.NestedType).Fields())
	for i, at := range matchFields(b, a) {
		f := b.(arrow.NestedType).Fields()[i]
		if at < 0 && !fill {
			fields = append(fields, arrow.Field{Name: f.Name, Type: f.Type, Nullable: true})
		} else if at >= 0 {
			fields[at].Type, ok = mergeTypes(fields[at].Type, f.Type, fill)
			if !ok {
				return nil, false
			}
		}
	}
	if a.ID() == arrow.LIST {
		return arrow.ListOf(fields[0].Type), true
	}
	return arrow.StructOf(fields...), true
}
