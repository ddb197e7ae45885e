package kafkatest

import (
	"fmt"
	"os"
	"path/filepath"
)

// connectProperties takes the broker's address, that of the REST interface, and the file of the offsets.
// The short intervals let a test see a connector's progress, and let its producer see new partitions.
const connectProperties = `bootstrap.servers=%s
listeners=http://%s
offset.storage.file.filename=%s
offset.flush.interval.ms=200
producer.metadata.max.age.ms=500
plugin.discovery=service_load
key.converter=org.apache.kafka.connect.json.JsonConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
`

// ConnectArguments writes the settings of a standalone worker of Kafka Connect into a folder, and returns the arguments
// with which java runs it. The jars must have Connect's runtime and the connectors. A connector is the text of its properties.
func (j Jars) ConnectArguments(b *Broker, dir string, connectors ...string) ([]string, error) {
	rest, err := freeAddresses(1)
	if err != nil {
		return nil, err
	}
	worker := fmt.Sprintf(connectProperties, b.Address, rest[0], filepath.Join(dir, "offsets"))
	var files []string
	for i, text := range append([]string{worker}, connectors...) {
		file := filepath.Join(dir, fmt.Sprint(i, ".properties"))
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	return j.javaArguments("org.apache.kafka.connect.cli.ConnectStandalone", files...), nil
}
