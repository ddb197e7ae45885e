package catalog

import (
	"encoding/json"
	"strings"
)

// Categories lists the values of an ordered categorical in ascending order, as a JSON array of their texts.
// It is "" for other values.
type Categories string

// categoriesKey is the member of Column.ArrowType that has the categories. It needs the gate compat.DeclaredTypes.
const categoriesKey = "categories"

// NewCategories returns the categories with some labels.
func NewCategories(labels []string) Categories {
	if len(labels) == 0 {
		return ""
	}
	text, _ := json.Marshal(labels) // Strings always encode.
	return Categories(text)
}

// Labels reverses NewCategories. It returns nil for a text that is no array of strings.
func (c Categories) Labels() (labels []string) {
	if json.Unmarshal([]byte(c), &labels) != nil {
		return nil
	}
	return labels
}

// Categories returns the order in which queries compare the column's values. Storage and keys do not follow it.
func (c *Column) Categories() Categories {
	if !strings.Contains(c.ArrowType, categoriesKey) {
		return ""
	}
	return Categories(c.arrowMembers()[categoriesKey])
}

// SetCategories adds categories to the column's ArrowType, unless they are "".
func (c *Column) SetCategories(categories Categories) {
	if categories == "" {
		return
	}
	members := c.arrowMembers()
	members[categoriesKey] = json.RawMessage(categories)
	text, _ := json.Marshal(members) // All members are valid JSON.
	c.ArrowType = string(text)
}

func (c *Column) arrowMembers() (members map[string]json.RawMessage) {
	if json.Unmarshal([]byte(c.ArrowType), &members) != nil || members == nil {
		return map[string]json.RawMessage{}
	}
	return members
}
