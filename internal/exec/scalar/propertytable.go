package scalar

// propertyTable has the properties of each name and alias. It is nil until all families are registered.
var propertyTable map[string]Properties

// PropertiesOf returns the properties of a function or alias. An unknown name has none.
// The program must import package families, as the planner does.
func PropertiesOf(name string) Properties {
	if propertyTable == nil {
		panic("scalar: the properties of functions are unknown, because package families is not imported")
	}
	return propertyTable[name]
}

// BuildPropertyTable collects the properties of all declarations so far. Only package families calls it.
func BuildPropertyTable() {
	all := declarations()
	table := make(map[string]Properties, len(all))
	nullable := make(map[string]bool)
	for _, decl := range all {
		table[decl.Name] |= decl.Properties
		if decl.Volatility == Volatile {
			table[decl.Name] |= IsVolatile
		}
		if !decl.NeverNull || decl.Properties.Has(NullableAfterRewrite) {
			nullable[decl.Name] = true
		}
	}
	for _, decl := range all {
		if !nullable[decl.Name] {
			table[decl.Name] |= IsNeverNull
		}
		// An alias cannot do without the properties that restrict the planner.
		restrictions := table[decl.Name] & AffectsOthers
		for _, alias := range decl.Aliases {
			table[alias] = restrictions | decl.AliasProperties
		}
	}
	propertyTable = table
}

// checkInTime refuses declarations that have properties but come too late for the table.
func checkInTime(fs []*Function) {
	if propertyTable == nil {
		return
	}
	for _, f := range fs {
		if f.Properties != 0 || f.Volatility == Volatile || f.NeverNull {
			panic("scalar: " + f.Name + " has properties, so package families must import the package that registers it")
		}
	}
}
