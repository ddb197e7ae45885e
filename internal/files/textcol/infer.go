package textcol

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
)

// Spelling is the detected format of a column's numbers and dates.
type Spelling struct {
	Marks Marks
	Order Order // one order, or 0 if it is not known
	// Inferred is set if all values have decided the type. In a JSON column that was not
	// inferred, a JSON string that holds a valid document stands for that document.
	Inferred bool
	// Verbatim keeps such a string a string. See Quoting.
	Verbatim bool `json:",omitempty"`
	// Stored names the list type of a column that is read as JSON, or is empty. A CSV file may have the text of such lists.
	Stored string `json:",omitempty"`
	// Strict turns off the detected spellings of NULL, such as NA.
	Strict bool `json:",omitempty"`
	// Pattern is the format of strptime that the values have, or "".
	Pattern string `json:",omitempty"`
	// NestedPatterns are the texts of the Patterns for the dates and timestamps within a JSON value. Each may be "".
	NestedPatterns [2]string `json:",omitzero"`
}

// Column is a column whose type and spelling are to be decided.
type Column struct {
	Name    string
	Profile *Profile
	// Type is the column's public type. Decide infers it if it is nil.
	Type arrow.DataType
	// Spelling is that of the first share.
	Spelling Spelling
	// Undecided is set if more values could determine the spelling.
	Undecided bool
	// Shares divide the values of Profile by their origin.
	Shares map[int]*Share
}

// Origin is a set of files that spell numbers and dates in one way.
type Origin struct {
	Name        string // of its first file
	Delimiter   string
	Conventions *Conventions
}

// Share holds the values of a column that come from one origin.
type Share struct {
	Profile  Profile
	Spelling Spelling
}

// Seen returns the profile that must cover the later values of a share, if its first values
// have decided the column.
func (col *Column) Seen(s *Share) *Profile {
	seen := s.Profile
	seen.magnitude = col.Profile.magnitude
	return &seen
}

// shares yields the shares in the order of their origins.
func (col *Column) shares(yield func(int, *Share) bool) {
	for _, origin := range slices.Sorted(maps.Keys(col.Shares)) {
		if !yield(origin, col.Shares[origin]) {
			return
		}
	}
}

// Decide is DecideShares for columns with one origin. delimiter is that of the fields.
func Decide(columns []*Column, c *Conventions, delimiter string) (notices []string) {
	for _, col := range columns {
		col.Shares = map[int]*Share{0: {Profile: *col.Profile}}
	}
	return DecideShares(columns, c, []Origin{{Delimiter: delimiter, Conventions: c}})
}

// spell sets the spelling of each share from the values of its own origin.
func spell(columns []*Column, origins []Origin) {
	proofs, commas := make([]evidence, len(origins)), map[string]bool{}
	for i, o := range origins {
		proofs[i] = gather(columns, i, o.Conventions, o.Delimiter)
		commas[o.Delimiter] = commas[o.Delimiter] || proofs[i].comma
	}
	for _, col := range columns {
		for i, s := range col.Shares {
			e, c := proofs[i], origins[i].Conventions
			e.mayGroup = e.mayGroup || commas[origins[i].Delimiter]
			s.Spelling = Spelling{Marks: e.marks(s.Profile.classes&numbers, col.Type == nil, c), Order: s.Profile.order(c), Inferred: col.Type == nil}
		}
	}
}

// exported reports whether numbers are spelled as COPY TO writes those of a type.
func (p *Profile) exported(dt arrow.DataType) bool {
	k := p.classes & numbers
	if t, ok := dt.(*coltype.NumericType); ok {
		return (t.Precision == 0 || t.Scale == 3) && k.only(Marks{}.accepted())
	}
	if decimal, ok := dt.(arrow.DecimalType); ok {
		return decimal.GetScale() == 3 && k.only(point|pointOrGroup)
	}
	return arrow.IsFloating(dt.ID()) && k.only(Marks{}.accepted()) && !p.magnitude.trailingZero
}

// spellingNotice returns the notice about the spelling of a share, once the column's type is decided. It also fixes the
// marks of an export, and sets Undecided.
func (col *Column) spellingNotice(s *Share, o Origin, several bool) string {
	c, k := o.Conventions, s.Profile.classes
	switch id := col.Type.ID(); {
	case isNumber(col.Type):
		col.Undecided = col.Undecided || s.Spelling.Marks.Ambiguous
		if s.Spelling.Marks.Ambiguous && c.Exported && s.Profile.exported(col.Type) {
			s.Spelling.Marks = Marks{}
		}
		return marksNotice(col.Name, s, o)
	case id == arrow.DATE32 || id == arrow.TIMESTAMP:
		col.Undecided = col.Undecided || s.Spelling.Order == 0 && k.has(orderNeeded)
		if c.DateOrder != 0 || s.Spelling.Order == 0 {
			break
		}
		place := ""
		if several {
			place = " in " + o.Name
		}
		return fmt.Sprintf("column %q has dates in the order %s%s; %s overrides this", col.Name, s.Spelling.Order, place, c.Syntax.Option("date_format", ""))
	}
	return ""
}

// DecideShares sets the types of columns and the spellings of their shares, and returns
// notices. c has the options of the user.
func DecideShares(columns []*Column, c *Conventions, origins []Origin) (notices []string) {
	spell(columns, origins)
	var nulls, kept []*Column
	for _, col := range columns {
		p, inferred := col.Profile, col.Type == nil
		if pattern := col.takePattern(c); pattern != "" {
			col.Spelling = Spelling{Pattern: pattern, Inferred: inferred}
			if inferred && p.null.line != 0 {
				nulls = append(nulls, col)
			}
			for _, s := range col.Shares {
				s.Spelling = col.Spelling
			}
			continue
		}
		why := ""
		if inferred {
			col.Type, why = infer(col, c)
		}
		switch id := col.Type.ID(); {
		case why != "":
			notices = append(notices, fmt.Sprintf("column %q stays text: %s", col.Name, why))
		case inferred && p.merged != "" && isNumber(col.Type):
			notices = append(notices, fmt.Sprintf("column %q is read as amounts, so %s; %s keeps them apart", col.Name,
				strings.Replace(p.merged, "would equal", "equals", 1), c.Syntax.Option("types", catalog.QuoteIdent(col.Name)+" text")))
		case id == arrow.DATE32 || id == arrow.TIMESTAMP:
			if notice := droppedNotice(col); notice != "" {
				notices = append(notices, notice)
			}
		}
		told, first := map[Spelling]bool{}, true
		for i, s := range col.shares {
			if inferred {
				s.Spelling.NestedPatterns = c.nestedPatterns(col.Type)
			}
			if notice := col.spellingNotice(s, origins[i], len(col.Shares) > 1); notice != "" && !told[s.Spelling] {
				notices, told[s.Spelling] = append(notices, notice), true
			}
			if first {
				col.Spelling, first = s.Spelling, false
			}
		}
		if p.null.line != 0 && col.Type.ID() == arrow.STRING {
			kept = append(kept, col)
		} else if p.null.line != 0 && inferred {
			nulls = append(nulls, col)
		}
	}
	for _, col := range nulls {
		notices = append(notices, fmt.Sprintf("column %q: %s is read as NULL; %s overrides this", col.Name, col.Profile.null, c.Syntax.Option("null", "")))
	}
	for _, col := range kept {
		if v := col.Profile.null.value; len(nulls) > 0 || v == `\N` || v == "NULL" {
			notices = append(notices, fmt.Sprintf("column %q: %s stays text; %s makes it NULL", col.Name, col.Profile.null, c.Syntax.Option("null", v)))
		}
	}
	return notices
}

func isNumber(dt arrow.DataType) bool {
	return arrow.IsInteger(dt.ID()) || arrow.IsFloating(dt.ID()) || arrow.IsDecimal(dt.ID()) || coltype.IsNumeric(dt)
}

// droppedNotice returns the notice about what the cast to a date or a timestamp ignores.
func droppedNotice(col *Column) string {
	stamp, isStamp := col.Type.(*arrow.TimestampType)
	switch k := col.Profile.classes; {
	case !isStamp && k.has(clock):
		return fmt.Sprintf("column %q is a date, so the times of day in the file are ignored", col.Name)
	case isStamp && stamp.TimeZone == "" && k.has(zoned):
		return fmt.Sprintf("column %q has no time zone, so the offsets in the file are ignored; a TIMESTAMPTZ column applies them", col.Name)
	}
	return ""
}

func marksNotice(name string, s *Share, o Origin) string {
	c, m, k := o.Conventions, s.Spelling.Marks, s.Profile.classes&numbers
	switch {
	case m.Ambiguous || !k.only(m.accepted()):
	case c.Thousands == "" && !k.only(Marks{Comma: m.Comma}.accepted()):
		what := "thousands separators,"
		if m.Comma && strings.Trim(s.Profile.doubtful.value, " +-0123456789") == "," { // The example has no thousands separator.
			what = "thousands separators, and decimal commas"
		}
		return fmt.Sprintf("column %q has %s as in %s; %s overrides this", name, what, s.Profile.doubtful, c.Syntax.Option("thousands", None))
	case c.Decimal == "" && m.Comma && k.has(comma|commaOrGroup):
		return fmt.Sprintf("column %q has decimal commas, as in %s; %s overrides this", name, s.Profile.doubtful, c.Syntax.Option("decimal", "."))
	case c.Decimal == "" && c.Thousands == "" && m == Marks{} && k.has(pointOrGroup) && !k.has(point) && o.Delimiter != "," && !c.JSON:
		return fmt.Sprintf("column %q is read with decimal points, as in %s; %s overrides this", name, s.Profile.doubtful, c.Syntax.Option("thousands", "."))
	}
	return ""
}

// evidence is what the numeric columns of a file prove about its decimal and thousands separators.
type evidence struct {
	point, comma, groupedPoint, groupedComma bool
	// mayGroup is set where 1.200 may mean twelve hundred: semicolons delimit the fields, or
	// another file with the same delimiter has decimal commas.
	mayGroup bool
}

// gather collects the evidence. 1,5 in a comma-delimited file, and 1.234.567 anywhere, count only in a column that is
// known to be numeric, because such text may be a list or a version.
func gather(columns []*Column, origin int, c *Conventions, delimiter string) (e evidence) {
	e.mayGroup = delimiter == ";"
	for _, col := range columns {
		share := col.Shares[origin]
		if share == nil {
			continue
		}
		k, known := share.Profile.classes&^spelledNull, col.Type != nil
		if known && !isNumber(col.Type) || !known && !k.only(numbers) {
			continue
		}
		if k &= numbers; k.only(Marks{Grouped: true}.accepted()) {
			e.point = e.point || k.has(point|groupedPoint)
			e.groupedPoint = e.groupedPoint || k.has(groupedPoint) || known && k.has(commaGroups|spaceGroups)
		}
		if k.only(Marks{Comma: true, Grouped: true}.accepted()) {
			e.comma = e.comma || k.has(groupedComma) || k.has(comma) && (known || delimiter != ",") || known && k.has(pointGroups)
			e.groupedComma = e.groupedComma || k.has(groupedComma) || known && k.has(pointGroups|spaceGroups)
		}
	}
	if c.Thousands != "" {
		e.groupedPoint, e.groupedComma = c.Thousands != None, c.Thousands != None
	}
	return e
}

// marks decides the marks of a column with numbers of the classes k.
func (e evidence) marks(k class, inferred bool, c *Conventions) Marks {
	if inferred && c.Thousands == "" && !k.has(integer|point|comma|groupedPoint|groupedComma) {
		// Groups alone may be addresses or lists, whatever other columns have.
		e.groupedPoint, e.groupedComma = false, false
	}
	withPoint, withComma := Marks{Grouped: e.groupedPoint}, Marks{Comma: true, Grouped: e.groupedComma}
	pointFits, commaFits := k.only(withPoint.accepted()), k.only(withComma.accepted())
	switch {
	case c.JSON:
		return Marks{}
	case c.Decimal == "," || c.Thousands == ".":
		return withComma
	case c.Decimal == "." || c.Thousands == ",":
		return withPoint
	case e.mayGroup && !e.point && !e.comma && k.has(pointOrGroup) && !k.has(point):
	case pointFits && (!e.comma || k.has(point|groupedPoint|commaGroups)):
		return withPoint
	case commaFits && e.comma && (!e.point || k.has(comma|groupedComma|pointGroups)):
		return withComma
	}
	return Marks{Ambiguous: true}
}

// order returns the only order that fits all dates, or 0.
func (p *Profile) order(c *Conventions) Order {
	if left := allOrders &^ p.ruledOut; c.DateOrder == 0 && left&(left-1) == 0 {
		return left
	}
	return c.DateOrder
}

// infer returns the type that holds all values of a column. If that is text although the
// values look like another type, it also says why.
func infer(col *Column, c *Conventions) (_ arrow.DataType, why string) {
	p := col.Profile
	declare := c.Syntax.Option("types", catalog.QuoteIdent(col.Name)+" TYPE") + " sets a type"
	switch k := p.classes &^ spelledNull; {
	case k == array:
		return c.inferArray(p.elements), ""
	case k == object:
		return c.inferObject(p.members), ""
	case k.has(array | object):
		return catalog.JSON, ""
	case k.has(other | jsonString):
		if p.typed >= p.texts && k.has(numbers|dates|trueFalse|timeOfDay|duration) {
			why = fmt.Sprintf("%s is not like the other values; %s", p.text, declare)
		}
	case k.has(padded) && k.only(numbers|padded):
		why = fmt.Sprintf("a number would lose the first character of %s; %s", p.padded, declare)
	case k.isBoolean():
		return catalog.Boolean, ""
	case k.only(nonFinite | booleans):
	case k.only(numbers):
		return inferNumber(col, k, c, declare)
	case k == timeOfDay:
		return catalog.Time, ""
	case k.only(timeOfDay | duration):
		return catalog.Interval, ""
	case k.only(dates):
		return inferDate(col, k, c, declare)
	default:
		why = "its values are of several types; " + declare
	}
	return catalog.Text, why
}

// numbering matches the names of columns in which 1.10 is not 1.1.
var numbering = regexp.MustCompile(`(?i)(^|[^a-z])(version|ver|release|revision|build|section|chapter|clause|code|id|sku|firmware)s?$|^(app|api|os|sw|fw|sdk|client|server|schema|software|firmware|package)version$|(^|[^a-z])version[ _]?(no|num|number)$`)

func inferNumber(col *Column, k class, c *Conventions, declare string) (arrow.DataType, string) {
	p, whole := col.Profile, true
	for _, s := range col.shares {
		own, m := s.Profile.classes&^spelledNull, s.Spelling.Marks
		if !own.only(m.accepted()) {
			return catalog.Text, fmt.Sprintf("it is not clear what the points and commas in its numbers mean, starting with %s; %s", s.Profile.doubtful, marksHint(c))
		}
		whole = whole && !own.has(m.fractions())
	}
	switch {
	case p.magnitude.trailingZero && (c.Path || numbering.MatchString(col.Name)):
		return catalog.Text, "as a number, 1.10 would equal 1.1; " + declare
	case p.merged != "" && !quantity.MatchString(col.Name):
		return catalog.Text, fmt.Sprintf("as a number, %s; %s", p.merged, declare)
	case k.has(bareExponent) && k.only(bareExponent|integer):
		return catalog.Text, fmt.Sprintf("%s may be a code or a number; %s", p.doubtful, declare)
	}
	if dt := p.magnitude.typeFor(k, whole); dt != nil {
		return dt, ""
	}
	return catalog.Text, "no numeric type holds all digits of its values; " + declare
}

func marksHint(c *Conventions) string {
	return fmt.Sprintf("%s or %s decides", c.Syntax.Option("decimal", ""), c.Syntax.Option("thousands", ""))
}

// typeFor returns the first of BIGINT, DOUBLE PRECISION and DECIMAL that holds the numbers,
// or nil. Integers alone never become doubles.
func (m magnitude) typeFor(k class, whole bool) arrow.DataType {
	switch {
	case whole && !m.beyondInt64:
		return catalog.BigInt
	case whole && m.whole <= catalog.MaxDecimalPrecision:
		return catalog.Decimal(catalog.MaxDecimalPrecision, 0)
	case !whole && !m.beyondDouble:
		return catalog.Double
	case !whole && !k.has(nonFinite) && m.whole+m.scale <= catalog.MaxDecimalPrecision:
		return catalog.Decimal(catalog.MaxDecimalPrecision, m.scale)
	}
	return nil
}

func inferDate(col *Column, k class, c *Conventions, declare string) (arrow.DataType, string) {
	for _, s := range col.shares {
		switch p := &s.Profile; {
		case c.DateOrder != 0:
		case p.ruledOut == allOrders:
			return catalog.Text, "its dates have day and month in both orders"
		case p.classes.has(shortYear) || p.classes.has(orderNeeded) && s.Spelling.Order == 0:
			return catalog.Text, fmt.Sprintf("%s is ambiguous as a date; %s", p.doubtful, orderHint(c))
		}
	}
	switch {
	case k.has(zoned) && k.has(unzoned):
		return catalog.Text, "only some of its timestamps have an offset; " + declare
	case k.has(nanos) && k.has(distant):
		return catalog.Text, "no timestamp type has both the range and the precision of its values; " + declare
	case !k.has(clock):
		return catalog.Date, ""
	}
	dt := &arrow.TimestampType{Unit: arrow.Microsecond}
	if k.has(nanos) {
		dt.Unit = arrow.Nanosecond
	}
	if k.has(zoned) {
		dt.TimeZone = "UTC"
	}
	return dt, ""
}

func orderHint(c *Conventions) string {
	return fmt.Sprintf("%s or %s decides", c.Syntax.Option("date_format", "dmy"), c.Syntax.Option("date_format", "mdy"))
}
