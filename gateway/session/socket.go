package session

import (
	"strconv"
	"time"
)

// Socket describes the connection of a PostgreSQL client. It is zero for another client.
type Socket struct {
	ServerAddress, ClientAddress string
	ServerPort, ClientPort       int
	// TLSVersion and Cipher are empty without TLS.
	TLSVersion, Cipher string
}

// socket returns the zero Socket for a session that has none.
func (s *Settings) socket() Socket {
	if s.Socket == nil {
		return Socket{}
	}
	return *s.Socket
}

// serverFacts are the settings that describe the gateway and the connection to it.
var serverFacts = []variable{
	readOnly("port", "port to which a PostgreSQL client has connected, or 0", func(s *Settings) string { return strconv.Itoa(s.socket().ServerPort) }),
	readOnly("ssl", "whether a PostgreSQL client has connected with TLS", func(s *Settings) string { return onOff(s.socket().TLSVersion != "") }),
	readOnly("skein.client_address", "address of a PostgreSQL client", func(s *Settings) string { return s.socket().ClientAddress }),
	readOnly("skein.client_port", "port of a PostgreSQL client, or 0", func(s *Settings) string { return strconv.Itoa(s.socket().ClientPort) }),
	readOnly("skein.server_address", "address to which a PostgreSQL client has connected", func(s *Settings) string { return s.socket().ServerAddress }),
	readOnly("skein.start_time", "time at which the gateway started", func(s *Settings) string {
		return time.UnixMicro(s.started).UTC().Format("2006-01-02 15:04:05.999999-07")
	}),
	constant("log_destination", "where the gateway writes its log", "stderr"),
	constant("logging_collector", "whether the gateway keeps its log in files", "off"),
	constant("shared_preload_libraries", "libraries that the gateway has loaded", ""),
	constant("track_counts", "whether the statistics views count scans and changed rows", "off"),
	constant("track_functions", "functions whose calls pg_stat_user_functions counts", "none"),
}
