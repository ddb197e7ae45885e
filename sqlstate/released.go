package sqlstate

import "skein/internal/base/errtext"

// ParseFields derives the fields of an error from its code and its text. Two sources have no fields: the nodes of releases
// up to 0.6, and the results in a tablet's log, whose wording all replicas must share.
func ParseFields(e *Error) Fields {
	reason, o := parseReason(e)
	if reason == "" {
		return Fields{}
	}
	fields := e.Because(reason, o).Fields
	if reason == QueryMemory || reason == QuerySpill {
		fields.Limit = errtext.QueryBudget(e.Message)
	}
	return fields
}

func parseReason(e *Error) (Reason, Object) {
	switch {
	case e.Code == NotNullViolation:
		return NullValue, ParseObject(e.Message)
	case e.Code == CheckViolation:
		return FailedCheck, ParseObject(e.Message)
	case e.Code == UniqueViolation:
		return DuplicateKey, ParseObject(e.Message)
	case e.Code == ForeignKeyViolation && errtext.IsStillReferenced(e.Message):
		return StillReferenced, ParseObject(e.Message)
	case e.Code == ForeignKeyViolation:
		return MissingParent, ParseObject(e.Message)
	case e.Code == InsufficientPrivilege && errtext.IsFailedPolicy(e.Message):
		return FailedPolicy, ParseObject(e.Message)
	case e.Code == SerializationFailure && errtext.QuotesKey(e.Detail):
		return HeldKey, Object{}
	case e.Code == SerializationFailure && errtext.IsConcurrentChange(e.Message):
		return ConcurrentChange, Object{}
	case e.Code == OutOfMemory && errtext.QueryBudget(e.Message) != "":
		return QueryMemory, Object{}
	case e.Code == DiskFull && errtext.QueryBudget(e.Message) != "":
		return QuerySpill, Object{}
	case e.Code == CannotConnectNow && errtext.IsShuttingDown(e.Message):
		return ShuttingDown, Object{}
	case e.Code.isOfData():
		return parseExpression(e.Detail)
	}
	return "", Object{}
}

// parseExpression finds the expression of a table that has failed. Without a name, the error counts as one of any constraint.
func parseExpression(detail string) (Reason, Object) {
	if table, ok := errtext.GeneratedColumnOf(detail); ok {
		return InGenerated, Object{Table: table}
	}
	if check, ok := errtext.FailedCheck(detail); ok {
		return InCheck, Object{Constraint: check}
	}
	if index, ok := errtext.FailedIndex(detail); ok {
		return InIndex, Object{Constraint: index}
	}
	return BadValue, Object{}
}

// ParseObject returns the names in the message of a violated constraint. Of two tables, the second has the constraint.
func ParseObject(message string) (o Object) {
	o.Table, o.Column, o.Constraint = errtext.Names(message)
	return o
}
