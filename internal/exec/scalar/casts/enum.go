package casts

import (
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/kernel"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

func init() { Register(Rule{Context: labelContext, Make: fromLabel}) }

func labelContext(from, to arrow.DataType) Context {
	if from.ID() == arrow.STRING && coltype.IsEnum(to) {
		return Assignment
	}
	return Never
}

func fromLabel(_, to arrow.DataType) (kernel.Func, error) {
	enum := to.(*coltype.EnumType)
	return func(f *kernel.Frame) error {
		v := f.Args[0]
		return f.Text(func(dst []byte, i int) ([]byte, error) {
			key, ok := enum.Key(v.BytesAt(i))
			if !ok {
				return dst, invalidLabel(enum, v.BytesAt(i))
			}
			return append(dst, key...), nil
		})
	}, nil
}

func invalidLabel(enum *coltype.EnumType, label []byte) error {
	const shown = 10
	var labels []string
	for _, v := range enum.Values[:min(shown, len(enum.Values))] {
		labels = append(labels, strconv.Quote(v.Label))
	}
	if len(enum.Values) > shown {
		labels = append(labels, "...")
	}
	return sqlstate.New(sqlstate.InvalidText, "invalid input value for enum %s: %.100q", catalog.TypeName(enum), label).
		WithHint("The labels are (%s). ALTER TYPE ... ADD VALUE adds one.", strings.Join(labels, ", "))
}
