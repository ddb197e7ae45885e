package records

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"skein/internal/base/jsondoc"
	"skein/internal/types/numeric"
)

// deleteCondition is one value of --delete-when.
type deleteCondition struct {
	field *fieldPath
	value string
	// isMarker says that the field only tells deletions from rows, because the condition names no value.
	isMarker bool
}

// deleteConditions find the rows that stand for deletions.
type deleteConditions []deleteCondition

func parseDeleteConditions(texts []string) (all deleteConditions) {
	for _, text := range texts {
		name, value, hasValue := strings.Cut(text, "=")
		if !hasValue {
			value = "1"
		}
		all = append(all, deleteCondition{field: newFieldPath(name), value: value, isMarker: !hasValue})
	}
	return all
}

func (o *Options) checkDeleteWhen() error {
	for i, c := range parseDeleteConditions(o.DeleteWhen) {
		if !o.upserts() {
			return errors.New("--delete-when needs --upsert or --debezium")
		}
		if len(c.field.name) == 0 {
			return fmt.Errorf("--delete-when must be FIELD or FIELD=VALUE, not %q", o.DeleteWhen[i])
		}
	}
	return nil
}

// match reports whether a row meets any of the conditions.
func (all deleteConditions) match(row document) bool {
	return slices.ContainsFunc(all, func(c deleteCondition) bool {
		field := c.field.in(row)
		if field.isNull() {
			return false
		}
		text := plainText(field.Value)
		if c.isMarker && strings.EqualFold(string(text), "true") || string(text) == c.value {
			return true
		}
		return field.Kind() == jsondoc.Number && sameNumber(text, []byte(c.value))
	})
}

func sameNumber(x, y []byte) bool {
	a, errA := numeric.Parse(x)
	b, errB := numeric.Parse(y)
	return errA == nil && errB == nil && a.Cmp(b) == 0
}

// isMarker reports whether a field needs no column, because it has the same meaning in all stored rows.
func (all deleteConditions) isMarker(name string) bool {
	return slices.ContainsFunc(all, func(c deleteCondition) bool { return c.isMarker && c.field.isNamed([]byte(name)) })
}
