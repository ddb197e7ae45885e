package sessions

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"skein/e2e/internal/harness"
)

// exactChanges is how often a client may add state before its record can become an upper bound.
const exactChanges = 16

// state is what a client has made in its session.
type state struct {
	name                                    string // application_name
	path, role, temporary, locked, prepared bool
	open, aborted                           bool // of its transaction
}

// model is one client, and what it may expect. Its tables are named after its driver.
type model struct {
	driver
	run      connection
	balancer *balancer
	random   *rand.Rand
	log      []string
	failure  error

	state
	manual             bool // the driver's autocommit is off
	home               int  // the gateway of the last statement
	lost               bool // the next statement must report a loss
	doubtful           bool // it may do so
	changes, losses    int
	pending, committed []string
}

func (m *model) fail(format string, args ...any) {
	if m.failure == nil {
		m.failure = fmt.Errorf("%s: %s\n%s", m.driver.name, fmt.Sprintf(format, args...), strings.Join(m.log[max(0, len(m.log)-10):], "\n"))
	}
}

// restarted notes the restart of a gateway.
func (m *model) restarted(gateway int, killed bool) {
	m.log = append(m.log, fmt.Sprint("restart of ", gateway, ", killed: ", killed))
	m.lost = m.lost || gateway == m.home && m.state != state{}
	m.doubtful = m.doubtful || killed && m.changes > exactChanges
}

func (m *model) send(way, text string) (value, code string) {
	at := int(m.balancer.next.Load()) % len(m.balancer.gateways)
	m.lost, m.home = m.lost || at != m.home && m.state != state{}, at
	value, err := m.run(way, text)
	m.log = append(m.log, fmt.Sprintf("at %d, %s %s: %s %.160v", at, way, text, value, err))
	if code = harness.SQLState(err); err != nil && code == "" {
		m.fail("%v", err)
	}
	return value, code
}

// do runs a statement, checks its error, and reports whether it has succeeded. An empty way stands for any.
func (m *model) do(way, text string) (value string, ok bool) {
	if way == "" {
		way = m.ways[m.random.IntN(len(m.ways))]
	}
	value, code := m.send(way, text)
	want, doubtful := "", m.doubtful
	switch {
	case m.lost || doubtful && code == "57P05":
		want, m.state, m.pending = "57P05", state{open: m.open, aborted: m.open}, nil
		m.losses++
	case m.aborted && text == "COMMIT":
		want, m.open, m.aborted = "40001", false, false
	case m.aborted && m.manual && code == "25P01": // The driver still sends the handle.
		want = code
	case m.aborted && text != "ROLLBACK":
		want = "25P02"
	}
	if m.lost, m.doubtful = false, false; code != want {
		m.fail("the SQLSTATE is %q, want %q", code, want)
	}
	if doubtful && code == "57P05" && !m.open {
		m.do("", "ROLLBACK")
	}
	return value, code == ""
}

func (m *model) toggle(flag *bool, on, off string) {
	text, way := on, ""
	if *flag {
		text = off
	}
	if strings.HasPrefix(text, "SELECT") && m.driver.name == "jdbc" {
		way = "query"
	}
	if _, ok := m.do(way, text); ok {
		if *flag = !*flag; *flag {
			m.changes++
		}
	}
}

// change adds or removes one kind of state.
func (m *model) change() {
	table := m.driver.name
	switch m.random.IntN(6) {
	case 0:
		m.toggle(&m.path, "SET search_path = other", "RESET search_path")
	case 1:
		m.toggle(&m.role, "SET ROLE deputy", "RESET ROLE")
	case 2:
		m.toggle(&m.temporary, "CREATE TEMP TABLE "+table+" (v text)", "DROP TABLE "+table)
	case 3:
		m.toggle(&m.locked, fmt.Sprintf("SELECT pg_advisory_lock(%d)", m.random.Int32()), "SELECT pg_advisory_unlock_all()")
	case 4:
		m.toggle(&m.prepared, "PREPARE p AS SELECT 1", "DEALLOCATE p")
	case 5:
		name := fmt.Sprint("n", len(m.log))
		way, text := "", "SET application_name = "+name
		if m.calls {
			way, text = "option", name
		}
		if _, ok := m.do(way, text); ok {
			m.state.name = name
			m.changes++
		}
	}
}

// settings is an expression whose value is wantSettings.
const settings = "current_setting('application_name') || '/' || (current_user = 'deputy')::text"

func (m *model) wantSettings() string { return fmt.Sprint(m.state.name, "/", m.role) }

func (m *model) insert() {
	id := fmt.Sprint(len(m.log), ":")
	way, text := "", fmt.Sprintf("INSERT INTO %s VALUES ('%s' || %s)", m.driver.name, id, settings)
	if m.calls && !m.temporary && m.random.IntN(2) == 0 {
		way, text = "ingest", m.driver.name+" "+id+m.wantSettings()
	}
	if _, ok := m.do(way, text); !ok || m.temporary {
		return
	}
	if row := fmt.Sprint(m.path, " ", id, m.wantSettings()); m.open {
		m.pending = append(m.pending, row)
	} else {
		m.committed = append(m.committed, row)
	}
}

func (m *model) read() {
	if got, ok := m.do("query", "SELECT "+settings); ok && got != m.wantSettings() {
		m.fail("the settings are %q, want %q", got, m.wantSettings())
	}
}

// end ends the transaction by COMMIT or ROLLBACK.
func (m *model) end(how string) {
	if m.manual {
		m.endByCall(strings.ToLower(how))
	} else if _, ok := m.do("", how); ok {
		if how == "COMMIT" {
			m.committed = append(m.committed, m.pending...)
		}
		m.open, m.aborted, m.pending = false, false, nil
	}
}

// endByCall ends a transaction of Flight SQL, after which the driver begins the next. A loss fails the next statement.
func (m *model) endByCall(way string) {
	_, code := m.send(way, "")
	doomed := way == "commit" && (m.lost || m.aborted)
	if code != "" && !doomed {
		m.fail("%s has failed", way)
	}
	if way == "commit" && code == "" {
		m.committed = append(m.committed, m.pending...)
	}
	if m.aborted, m.pending = code != "", nil; m.aborted { // The driver now refuses all but an ingest, which must not autocommit.
		m.do("ingest", m.driver.name+" stray")
		m.state = state{}
		m.send("reconnect", "")
		m.turnAutocommitOff()
	}
}

// turnAutocommitOff makes a driver use Flight SQL's transactions from now on.
func (m *model) turnAutocommitOff() {
	for m.open && m.failure == nil {
		m.end("ROLLBACK")
	}
	if _, code := m.send("begin", ""); code != "" {
		m.fail("autocommit cannot be turned off")
	}
	m.manual, m.open = true, true
}

func (m *model) step() {
	switch choice := m.random.IntN(12); {
	case choice < 2:
		m.balancer.next.Add(1)
	case choice < 5 && m.open:
		m.end([]string{"COMMIT", "COMMIT", "ROLLBACK"}[choice-2])
	case choice < 4:
		m.toggle(&m.open, "BEGIN", "")
	case choice < 7 && !m.open:
		m.change()
	case choice == 7 && m.state == state{} && !m.doubtful:
		m.balancer.stride.Store(1)
		m.insert()
		m.read()
		m.balancer.stride.Store(0)
	case choice == 8:
		m.read()
	default:
		m.insert()
	}
}
