package session

import (
	"cmp"
	"slices"
	"strconv"
)

// Description is one setting as pg_settings shows it. Its values have no unit suffix.
type Description struct {
	Setting
	Default string // that RESET restores
	Unit    string // of the values, or ""
	Type    string // bool, enum, integer, real or string
	// Changeable means that SET accepts the setting, and Changed that the session has set it.
	Changeable, Changed bool
}

// Describe is All with details. Defaults are the values that RESET restores.
func (s *Settings) Describe(defaults *Settings) (list []Description) {
	for _, v := range s.listed() {
		bare := func(of *Settings) string {
			if v.unit == "" || v.show(of) == disabled {
				return v.show(of)
			}
			size := unitSize(v.unit, v.units)
			n, _ := readUnits(v.show(of), size, v.units) // It is spelled in these units.
			return strconv.FormatInt(n/size, 10)
		}
		d := Description{Setting: Setting{v.name, bare(s), v.doc}, Unit: v.unit, Changeable: v.set != nil, Changed: slices.Contains(s.explicit, v.name)}
		d.Default = d.Value
		if d.Changed {
			d.Default = bare(defaults)
		}
		d.Type = cmp.Or(v.kind, typeOf(v, d.Value))
		list = append(list, d)
	}
	return list
}

// typeOf returns the type of a setting that cannot be changed, by its value.
func typeOf(v *variable, value string) string {
	switch _, err := strconv.Atoi(value); {
	case v.set != nil:
	case err == nil:
		return "integer"
	case value == "on" || value == "off":
		return "bool"
	}
	return "string"
}
