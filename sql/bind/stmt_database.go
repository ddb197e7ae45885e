package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/internal/tabledef"
)

func init() { registerDDL((*ddlBinder).alterDatabase) }

// alterDatabase binds the options of ALTER DATABASE. It accepts only the values that the database has.
func (b *ddlBinder) alterDatabase(stmt *pgquery.AlterDatabaseStmt) (*Ignored, error) {
	if err := b.checkDatabase(stmt.Dbname); err != nil {
		return nil, err
	}
	for _, n := range stmt.Options {
		if err := b.checkDatabaseOption(n.GetDefElem()); err != nil {
			return nil, err
		}
	}
	b.notice("ALTER DATABASE has no effect: the database already has these options")
	return &Ignored{Database: true}, nil
}

func (b *ddlBinder) checkDatabaseOption(def *pgquery.DefElem) error {
	switch def.Defname {
	case "connection_limit":
		if def.Arg == nil || def.Arg.GetInteger().GetIval() == -1 { // DEFAULT has no Arg.
			return nil
		}
		return b.Unsupported(def.Location, "a CONNECTION LIMIT of the database").WithHint("Use ALTER ROLE ... CONNECTION LIMIT.")
	case "allow_connections", "is_template":
		on, err := b.BoolOption(def)
		if err != nil || def.Arg == nil || on == (def.Defname == "allow_connections") {
			return err
		}
		return b.Unsupported(def.Location, "changing the option %s of the database", def.Defname)
	case "tablespace":
		return tabledef.CheckTablespace(def.Arg.GetString_().GetSval())
	}
	return b.unrecognizedOption("ALTER DATABASE", def, "allow_connections", "connection_limit", "is_template", "tablespace")
}
