package tabledef

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sqlstate"
)

// heapAction describes a form of ALTER TABLE that changes nothing in Skein.
type heapAction struct {
	// notice is "" if every table already is as the action asks.
	notice string
	// onlyTables says that a materialized view does not take the action.
	onlyTables bool
}

// The notices that several statements give.
const (
	// ClusterAdvice says why CLUSTER has no effect.
	ClusterAdvice = "indexes do not order the rows; to store them sorted, set the table's sort_key"
	// UnloggedNotice is the notice for an unlogged table.
	UnloggedNotice = "UNLOGGED has no effect: every table is durable"

	statisticsNotice = "SET STATISTICS has no effect: Skein keeps the same statistics for all columns"
	triggersNotice   = "ENABLE and DISABLE TRIGGER have no effect: the table has no triggers"
	encodingAdvice   = "Skein chooses each column's encoding itself"
)

var heapActions = map[pgquery.AlterTableType]heapAction{
	pgquery.AlterTableType_AT_SetLogged:       {onlyTables: true},
	pgquery.AlterTableType_AT_SetUnLogged:     {notice: UnloggedNotice, onlyTables: true},
	pgquery.AlterTableType_AT_DropOids:        {onlyTables: true},
	pgquery.AlterTableType_AT_SetTableSpace:   {},
	pgquery.AlterTableType_AT_SetAccessMethod: {},
	pgquery.AlterTableType_AT_ClusterOn:       {notice: "CLUSTER ON has no effect: " + ClusterAdvice},
	pgquery.AlterTableType_AT_DropCluster:     {},
	pgquery.AlterTableType_AT_ReplicaIdentity: {notice: "REPLICA IDENTITY has no effect: changes() always returns whole rows"},
	pgquery.AlterTableType_AT_SetStatistics:   {notice: statisticsNotice},
	pgquery.AlterTableType_AT_SetStorage:      {notice: "SET STORAGE has no effect: " + encodingAdvice},
	pgquery.AlterTableType_AT_SetCompression:  {notice: "SET COMPRESSION has no effect: " + encodingAdvice},
	pgquery.AlterTableType_AT_EnableTrigAll:   {notice: triggersNotice, onlyTables: true},
	pgquery.AlterTableType_AT_DisableTrigAll:  {notice: triggersNotice, onlyTables: true},
	pgquery.AlterTableType_AT_EnableTrigUser:  {notice: triggersNotice, onlyTables: true},
	pgquery.AlterTableType_AT_DisableTrigUser: {notice: triggersNotice, onlyTables: true},
}

// absentParts has the forms of ALTER TABLE that name an object which no table has, each with the kind of that object.
var absentParts = map[pgquery.AlterTableType]string{
	pgquery.AlterTableType_AT_EnableTrig: "trigger", pgquery.AlterTableType_AT_EnableAlwaysTrig: "trigger",
	pgquery.AlterTableType_AT_EnableReplicaTrig: "trigger", pgquery.AlterTableType_AT_DisableTrig: "trigger",
	pgquery.AlterTableType_AT_EnableRule: "rule", pgquery.AlterTableType_AT_EnableAlwaysRule: "rule",
	pgquery.AlterTableType_AT_EnableReplicaRule: "rule", pgquery.AlterTableType_AT_DisableRule: "rule",
}

// isHeapAction reports whether an action changes nothing, whichever table it applies to.
func isHeapAction(cmd *pgquery.AlterTableCmd) bool {
	_, listed := heapActions[cmd.Subtype]
	return listed || absentParts[cmd.Subtype] != "" || setsOnlyEstimates(cmd)
}

// setsOnlyEstimates reports whether an action sets or resets options of a column, all of which are PostgreSQL's.
func setsOnlyEstimates(cmd *pgquery.AlterTableCmd) bool {
	isOwn := func(n *pgquery.Node) bool { return !columnParameters.has(n.GetDefElem().Defname) }
	return isColumnOptions(cmd) && !slices.ContainsFunc(cmd.Def.GetList().GetItems(), isOwn)
}

func isColumnOptions(cmd *pgquery.AlterTableCmd) bool {
	return cmd.Subtype == pgquery.AlterTableType_AT_SetOptions || cmd.Subtype == pgquery.AlterTableType_AT_ResetOptions
}

// HasNoEffect reports whether the action only checks its table.
func (a AlterAction) HasNoEffect() bool { return a.Kind == tuneHeap }

// fitsMaterializedView reports whether the action has no effect, and PostgreSQL takes it for a materialized view.
func (a AlterAction) fitsMaterializedView() bool {
	return a.HasNoEffect() && !heapActions[a.cmd.Subtype].onlyTables
}

// heapAction checks the values of such an action, and gives its notice.
func (b *Binder) heapAction(cmd *pgquery.AlterTableCmd) (_ AlterAction, err error) {
	switch cmd.Subtype {
	case pgquery.AlterTableType_AT_SetTableSpace:
		err = CheckTablespace(cmd.Name)
	case pgquery.AlterTableType_AT_SetAccessMethod:
		err = CheckTableMethod(cmd.Name)
	case pgquery.AlterTableType_AT_SetStatistics:
		b.tolerate(checkStatisticsTarget(cmd.Def))
	case pgquery.AlterTableType_AT_SetStorage:
		b.tolerate(b.checkStorageName(cmd.Def.GetString_().GetSval(), -1))
	case pgquery.AlterTableType_AT_SetCompression:
		b.tolerate(b.checkCompressionName(cmd.Def.GetString_().GetSval(), -1))
	case pgquery.AlterTableType_AT_SetOptions, pgquery.AlterTableType_AT_ResetOptions:
		err = b.ignoreEstimates(cmd)
	}
	b.notice(heapActions[cmd.Subtype].notice)
	return AlterAction{Kind: tuneHeap, cmd: cmd}, err
}

// ignoreEstimates checks those options of a column that override PostgreSQL's statistics.
func (b *Binder) ignoreEstimates(cmd *pgquery.AlterTableCmd) error {
	var estimates []*pgquery.Node
	for _, n := range cmd.Def.GetList().GetItems() {
		if name := n.GetDefElem().Defname; columnParameters.has(name) || columnParameters.isMisspelt(name) {
			estimates = append(estimates, n)
		}
	}
	reset := cmd.Subtype == pgquery.AlterTableType_AT_ResetOptions
	if len(estimates) > 0 && !reset {
		b.notice("the option " + estimates[0].GetDefElem().Defname + " has no effect: Skein counts the distinct values itself")
	}
	return columnParameters.checkList(b.Reporter, estimates, reset)
}

// checkStatisticsTarget checks the value of SET STATISTICS, which is nil for DEFAULT.
func checkStatisticsTarget(value *pgquery.Node) *sqlstate.Error {
	if target := value.GetInteger().GetIval(); target < -1 {
		return sqlstate.New(sqlstate.InvalidParameter, "statistics target %d is too low", target).WithHint("Use DEFAULT, or a number from 0 to 10000.")
	}
	return nil
}

// CheckStatisticsTarget checks the value of ALTER STATISTICS ... SET STATISTICS.
func CheckStatisticsTarget(value *pgquery.Node) error {
	if err := checkStatisticsTarget(value); err != nil {
		return err
	}
	return nil
}

// tuneHeap checks what such an action names in the table.
func (a *alterer) tuneHeap(cmd *pgquery.AlterTableCmd) error {
	if kind := absentParts[cmd.Subtype]; kind != "" {
		return sqlstate.New(sqlstate.UndefinedObject, "%s %q for table %q does not exist", kind, cmd.Name, a.table.Name).
			WithHint("Skein has no %ss. Remove the action.", kind)
	}
	switch cmd.Subtype {
	case pgquery.AlterTableType_AT_SetTableSpace, pgquery.AlterTableType_AT_SetAccessMethod:
		return nil
	case pgquery.AlterTableType_AT_ClusterOn:
		return requireIndex(a.table, cmd.Name)
	case pgquery.AlterTableType_AT_DisableTrigAll:
		return a.checkNoConstraintTriggers()
	}
	if index := cmd.Def.GetReplicaIdentityStmt().GetName(); index != "" {
		return requireIndex(a.table, index)
	}
	if cmd.Name == "" {
		return nil
	}
	_, err := a.ordinal(cmd.Name, -1)
	return err
}

// checkNoConstraintTriggers refuses DISABLE TRIGGER ALL where PostgreSQL would stop checking a constraint.
func (a *alterer) checkNoConstraintTriggers() error {
	hasForeignKeys := len(a.table.ForeignKeys) > 0 || len(a.lookup.Env.Relations.ReferencesTo(a.old)) > 0
	hasDeferrableKey := slices.ContainsFunc(a.table.Indexes, func(x catalog.Index) bool { return x.Deferral.Deferrable() })
	if !hasForeignKeys && !hasDeferrableKey {
		return nil
	}
	return a.Unsupported(-1, "DISABLE TRIGGER ALL on a table with foreign keys or deferrable constraints").
		WithHint("Skein always checks them. Load the referenced tables first, use SET CONSTRAINTS ALL DEFERRED, or drop the constraints and add them again.")
}

// requireIndex fails unless a table has an index, which may be that of its primary key.
func requireIndex(t *catalog.Table, name string) error {
	isKey := len(t.PrimaryKey) > 0 && name == t.PrimaryKeyName()
	if isKey || t.IndexNamed(name) >= 0 {
		return nil
	}
	return sqlstate.New(sqlstate.UndefinedObject, "index %q of table %q does not exist", name, t.Name)
}

// CheckClusterIndex fails unless PostgreSQL could order a table by an index.
func (b *Binder) CheckClusterIndex(t *catalog.Table, name string) error {
	missing := requireIndex(t, name)
	if indexes := b.lookup.Env.Relations.Indexes; missing != nil && indexes != nil && indexes.IndexElsewhere(t, name) {
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not an index for table %q", name, t.Name).WithHint("pg_indexes lists the indexes.")
	}
	at := t.IndexNamed(name)
	if at < 0 {
		return missing
	}
	x := t.Indexes[at]
	hasOrder := x.Options.Method == "" || x.Options.Method == catalog.GiST
	if hasOrder && x.Where == "" && !x.NotValid {
		return nil
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "cannot cluster on index %q", name).WithHint("Name a valid btree or gist index without WHERE.")
}
