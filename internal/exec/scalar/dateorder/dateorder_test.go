package dateorder

import (
	"strings"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/scalar/casts"
)

func TestAppend(t *testing.T) {
	for _, c := range []struct {
		order      Order
		text, want string // An empty result stands for an error.
	}{
		{Auto, "02.03.2024", "03.02.2024"},
		{Auto, " 2. 3. 2024 10:00+02", " 3. 2. 2024 10:00+02"},
		{Auto, "Sat, 2.3.24", "Sat, 3.2.24"},
		{Auto, "9:30 pm 02.03.2024", "9:30 pm 03.02.2024"},
		{Auto, "02/03/2024", "02/03/2024"},
		{Auto, "2024.02.03", "2024.02.03"},
		{Auto, "31.02.2024", "31.02.2024"},
		{Auto, "25/04/2024", ""},
		{Auto, "04.25.2024", "04.25.2024"},
		{DMY, "25-4-2024T10:00", "4-25-2024T10:00"},
		{DMY, "5 Mar 24", "5 Mar 24"},
		{DMY, "Mar 5, 24 10:30", "Mar 5, 24 10:30"},
		{MDY, "02.03.2024", "02.03.2024"},
		{YMD, "24/03/02", "03/02/24"},
		{Unclear, "02/03/2024", ""},
		{Unclear, "2024-03-02", "2024-03-02"},
	} {
		got, err := c.order.Append(nil, []byte(c.text))
		if string(got) != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%q in the order %s gives %q, %v", c.text, c.order, got, err)
		}
	}
}

func TestEvidence(t *testing.T) {
	for _, c := range []struct {
		texts string
		order Order
		open  bool
	}{
		{"2024-03-02 soon 00/00/0000", Auto, false},
		{"02.03.2024 25.03.24", Auto, false},
		{"02/03/2024", Auto, true},
		{"03/03/2024", Auto, false},
		{"02/03/2024 02/25/2024", Auto, false},
		{"02/03/2024 25/03/2024 31/02/2024", DMY, false},
		{"02/03/24 25/03/2024", DMY, false},
		{"02.03.2024 02.25.2024", MDY, false},
		{"02.03.2024 25.03.2024 02/25/2024", Auto, false},
		{"02/03/24 25/03/24", Unclear, false},
		{"25/03/2024 03/25/2024", Unclear, false},
	} {
		var e Evidence
		for text := range strings.FieldsSeq(c.texts) {
			e |= EvidenceOf([]byte(text))
		}
		if e.Order() != c.order || e.IsOpen() != c.open {
			t.Errorf("%s: the order is %s, open: %v", c.texts, e.Order(), e.IsOpen())
		}
	}
}

func TestWhichDatesNeedASurvey(t *testing.T) {
	for texts, want := range map[string]bool{
		"2024-03-02 soon 03/03/2024 04.25.2024": false,
		"03/04/2024 04/25/2024":                 false,
		"03.04.2024 25.04.2024":                 false,
		"03/04/2024":                            true,
		"03.04.2024":                            true,
		"25/04/2024":                            true,
		"04/25/24":                              true,
		"03.04.2024 04.25.2024":                 true,
		"03.04.2024 04/25/2024":                 true,
		"03/04/2024 04/25/2024 25/04/2024":      true,
	} {
		var e Evidence
		for text := range strings.FieldsSeq(texts) {
			e |= EvidenceOf([]byte(text))
		}
		if got := e.NeedsColumn() && !e.speaksForItself(); got != want {
			t.Errorf("%s need a survey: %v", texts, got)
		}
	}
}

func TestStream(t *testing.T) {
	for _, c := range []struct {
		isWhole         bool
		expected, texts string
		want            string // up to the first error
	}{
		{true, "", "25/04/2024 03/04/2024", "04/25/2024 04/03/2024"},
		{true, "", "03/04/2024 25/04/2024", "03/04/2024"},
		{true, "25/04/2024", "03/04/2024 25/04/2024", "04/03/2024 04/25/2024"},
		{true, "", "25/04/2024 04/25/2024", "04/25/2024"},
		{false, "", "25/04/2024", ""},
		{false, "", "03.04.2024 03.25.2024", "04.03.2024"},
	} {
		s := Stream{Given: Auto, IsWhole: c.isWhole}
		s.Expect(c.expected)
		var got []string
		for text := range strings.FieldsSeq(c.texts) {
			v, err := s.Next(columnar.NewConst(catalog.Text, []byte(text), 2), catalog.Date)
			if err != nil {
				break
			}
			got = append(got, string(v.BytesAt(1)))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v gives %q", c, got)
		}
	}
}

// Whatever the cast reads, it reads as the same day after a rewrite with the month first.
func FuzzAppend(f *testing.F) {
	for _, text := range []string{"02.03.2024", "Mon 1/2/3", "10:00 pm 1 2 2024", "2024-03-02", "1-2-0003 BC", "29.2.00"} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		for _, o := range []Order{Auto, DMY, YMD, Unclear} {
			if got, err := o.Append(nil, text); err == nil && len(got) != len(text) {
				t.Fatalf("%q in the order %s gives %q", text, o, got)
			}
		}
		if _, err := casts.ParseDate(text); err != nil {
			return
		}
		if got, err := MDY.Append(nil, text); err != nil || string(got) != string(text) {
			t.Fatalf("%q gives %q, %v", text, got, err)
		}
	})
}
