package kafkatest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Jars is the absolute path of the folder into which Maven has copied the dependencies of pom.xml.
type Jars string

// toolClasses has the main class of each script of Kafka's distribution that a test runs.
var toolClasses = map[string]string{
	"kafka-storage.sh":          "kafka.tools.StorageTool",
	"kafka-topics.sh":           "org.apache.kafka.tools.TopicCommand",
	"kafka-console-producer.sh": "org.apache.kafka.tools.ConsoleProducer",
	"kafka-consumer-groups.sh":  "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
}

// javaArguments runs a class with a small heap, and without the optimizing compiler, which slows a start on few cores.
func (j Jars) javaArguments(class string, args ...string) []string {
	return append([]string{"-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", filepath.Join(string(j), "*"), class}, args...)
}

// RunTool runs one of Kafka's tools, such as "kafka-topics.sh", and returns all that it prints.
func (j Jars) RunTool(ctx context.Context, name string, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, "java", j.javaArguments(toolClasses[name], args...)...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", name, err, out)
	}
	return string(out), nil
}

// InstallTools writes a script for each tool into a folder, because Maven has only the jars.
func (j Jars) InstallTools(dir string) error {
	for name, class := range toolClasses {
		script := "#!/bin/sh\nexec java"
		for _, word := range j.javaArguments(class) {
			script += ` "` + shellEscapes.Replace(word) + `"`
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(script+` "$@"`+"\n"), 0o700); err != nil {
			return err
		}
	}
	return nil
}

// shellEscapes escapes the characters that are special within double quotes.
var shellEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$`, "`", "\\`")
