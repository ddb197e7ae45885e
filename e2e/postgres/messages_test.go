package postgres

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"

	"skein/e2e/internal/harness"
)

// TestMessages plays the conversations of testdata/messages.txt, in order. A line is one of:
//
//	== NAME                               begins a conversation
//	Query TEXT
//	Parse NAME | TEXT | OIDS
//	Bind PORTAL STATEMENT | VALUES | RESULT FORMATS
//	Describe S|P NAME, Close S|P NAME
//	Execute PORTAL ROWS
//	Sync, Flush, FunctionCall
//	-> ANSWERS                            has the answers to the lines before, up to ReadyForQuery
//
// A name that is missing or "-" stands for the unnamed statement or portal.
func TestMessages(t *testing.T) {
	t.Parallel()
	s := start(t)
	file, err := os.ReadFile("testdata/messages.txt")
	harness.NoError(t, err)
	for _, conversation := range strings.Split(string(file), "\n== ")[1:] {
		lines := strings.Split(strings.TrimSpace(conversation), "\n")
		t.Run(lines[0], func(t *testing.T) {
			conn := s.connect(t)
			var sent []string
			for _, line := range lines[1:] {
				if want, ok := strings.CutPrefix(line, "-> "); ok {
					expectAnswers(t, conn, want, sent...)
					sent = nil
				} else {
					sent = append(sent, line)
				}
			}
		})
	}
	t.Run("bounds", func(t *testing.T) { checkBounds(t, s) })
}

// expectAnswers sends messages, and checks the answers up to ReadyForQuery.
func expectAnswers(t *testing.T, conn *pgx.Conn, want string, lines ...string) {
	t.Helper()
	sendLines(t, conn, lines...)
	var answers []string
	for ctx, ready := harness.Context(t), false; !ready; {
		m, err := conn.PgConn().ReceiveMessage(ctx)
		harness.NoError(t, err)
		_, ready = m.(*pgproto3.ReadyForQuery)
		answers = append(answers, answerText(m))
	}
	if got := strings.Join(answers, ", "); got != want {
		t.Errorf("%.2000s\n got: %.2000s\nwant: %.2000s", strings.Join(lines, "\n"), got, want)
	}
}

func sendLines(t *testing.T, conn *pgx.Conn, lines ...string) {
	t.Helper()
	frontend := conn.PgConn().Frontend()
	for _, line := range lines {
		frontend.Send(messageOf(t, line))
	}
	harness.NoError(t, frontend.Flush())
}

func messageOf(t *testing.T, line string) pgproto3.FrontendMessage {
	verb, rest, _ := strings.Cut(line, " ")
	parts := strings.Split(rest+"||", "|")
	names := append(strings.Fields(parts[0]), "", "")
	for i := range names {
		names[i] = strings.TrimPrefix(names[i], "-")
	}
	text := strings.TrimSpace(parts[1])
	switch verb {
	case "Query":
		return &pgproto3.Query{String: rest}
	case "Parse":
		return &pgproto3.Parse{Name: names[0], Query: text, ParameterOIDs: numbersOf[uint32](t, parts[2])}
	case "Bind":
		m := &pgproto3.Bind{DestinationPortal: names[0], PreparedStatement: names[1], ResultFormatCodes: numbersOf[int16](t, parts[2])}
		for value := range strings.SplitSeq(text, ", ") {
			if value == "NULL" {
				m.Parameters = append(m.Parameters, nil)
			} else if value != "" {
				m.Parameters = append(m.Parameters, []byte(value))
			}
		}
		return m
	case "Describe":
		return &pgproto3.Describe{ObjectType: names[0][0], Name: names[1]}
	case "Close":
		return &pgproto3.Close{ObjectType: names[0][0], Name: names[1]}
	case "Execute":
		return &pgproto3.Execute{Portal: names[0], MaxRows: numbersOf[uint32](t, names[1]+" 0")[0]}
	case "Sync":
		return &pgproto3.Sync{}
	case "Flush":
		return &pgproto3.Flush{}
	case "FunctionCall":
		return &pgproto3.FunctionCall{Function: 1}
	}
	t.Fatalf("unknown message: %s", line)
	return nil
}

func numbersOf[N uint32 | int16](t *testing.T, text string) (numbers []N) {
	for _, word := range strings.Fields(text) {
		n, err := strconv.Atoi(word)
		harness.NoError(t, err)
		numbers = append(numbers, N(n))
	}
	return numbers
}

func answerText(m pgproto3.BackendMessage) string {
	var parts []string
	switch m := m.(type) {
	case *pgproto3.CommandComplete:
		return string(m.CommandTag)
	case *pgproto3.ParameterDescription:
		return "parameters(" + strings.Trim(fmt.Sprint(m.ParameterOIDs), "[]") + ")"
	case *pgproto3.RowDescription:
		for _, f := range m.Fields {
			parts = append(parts, fmt.Sprintf("%s:%d%s", f.Name, f.DataTypeOID, strings.Repeat("b", int(f.Format))))
		}
		return "columns(" + strings.Join(parts, " ") + ")"
	case *pgproto3.DataRow:
		for i, value := range m.Values {
			if parts = append(parts, string(value)); value == nil {
				parts[i] = "NULL"
			}
		}
		return "row(" + strings.Join(parts, "|") + ")"
	case *pgproto3.NoticeResponse:
		return m.Severity + " " + m.Code
	case *pgproto3.ErrorResponse:
		parts = []string{m.Severity, m.Code}
		for _, field := range [][2]string{{"at", strings.TrimLeft(fmt.Sprint(m.Position), "0")}, {"of", m.ConstraintName}, {"in", m.Routine}} {
			if field[1] != "" {
				parts = append(parts, field[:]...)
			}
		}
		return strings.Join(parts, " ")
	case *pgproto3.ParameterStatus:
		return m.Name + "=" + m.Value
	case *pgproto3.ReadyForQuery:
		return "ready(" + string(m.TxStatus) + ")"
	}
	return strings.TrimPrefix(fmt.Sprintf("%T", m), "*pgproto3.")
}

func checkBounds(t *testing.T, s *server) {
	conn := s.connect(t)
	var parses, binds []string
	for i := range 10_000 {
		parses, binds = append(parses, fmt.Sprintf("Parse s%d | SELECT 1", i)), append(binds, fmt.Sprintf("Bind p%d s0", i))
	}
	expectAnswers(t, conn, strings.Repeat("ParseComplete, ", 10_000)+"ERROR 54000, ready(I)", append(parses, "Parse more | SELECT 1", "Sync")...)
	expectAnswers(t, conn, strings.Repeat("BindComplete, ", 1000)+"ERROR 54000, ready(I)", append(binds, "Sync")...)
	expectAnswers(t, conn, "CloseComplete, ParseComplete, BindComplete, ready(I)", "Close S s1", "Parse more | SELECT 1", "Bind p0 more", "Sync")
}
