package reader

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/files/parquetread"
	"skein/internal/files/source"
	"skein/internal/files/variant"
	"skein/internal/types/coltype"
)

func openParquet(ctx context.Context, f source.File, l *Layout) (typedFile, error) {
	file, err := parquetread.OpenWith(ctx, f, l.Numerics)
	if err != nil {
		return nil, err
	}
	if l.Variants {
		file.ReadVariants()
	}
	return file, nil
}

// noteLogicalTypes reports the columns that are read as they are stored. Only a file with variants keeps Layout.Variants.
func (info *fileInfo) noteLogicalTypes(file *parquetread.File) {
	l := info.layout
	if file.HasVariants() && !l.Variants {
		info.notice("the type VARIANT is read as the struct that stores it; it is JSON after the upgrade is finalized, " +
			"except in older views and for a table that has such a struct")
	}
	l.Variants = l.Variants && (file.HasVariants() || file.HasExportedVariants())
	info.notices = append(info.notices, file.Notices()...)
}

// declaresStoredVariant reports whether the table or the option types has the struct that stores a variant, as the tables
// do that release 0.6 has created from such files.
func (o *Options) declaresStoredVariant() bool {
	declared := o.types
	if o.Table != nil {
		declared = o.Table.Fields()
	}
	return slices.ContainsFunc(declared, func(f arrow.Field) bool { return hasStoredVariant(f.Type) })
}

func hasStoredVariant(dt arrow.DataType) bool {
	if !coltype.IsNested(dt) {
		return false
	}
	_, err := variant.NewShredding(dt)
	return err == nil || slices.ContainsFunc(coltype.Parts(dt), hasStoredVariant)
}
