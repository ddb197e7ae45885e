// Command agent runs Telegraf's PostgreSQL output without Telegraf's other plugins, which take many minutes to compile.
// It is a module of its own, so that Telegraf's dependencies do not mix with Skein's.
//
// Its argument is a configuration file of Telegraf with one output. Its standard input has metrics in
// InfluxDB's line protocol. An empty line flushes them. Telegraf's log goes to the standard error,
// with a line for each complete flush and each failed write.
package main

import (
	"bufio"
	"errors"
	"log"
	"os"
	"time"

	"github.com/influxdata/telegraf/config"
	"github.com/influxdata/telegraf/logger"
	"github.com/influxdata/telegraf/models"
	_ "github.com/influxdata/telegraf/plugins/outputs/postgresql"
	"github.com/influxdata/telegraf/plugins/parsers/influx"
)

const (
	maxLineBytes  = 16 << 20
	retryInterval = 200 * time.Millisecond
	maxAttempts   = 600
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: agent CONFIG")
	}
	if err := run(os.Args[1]); err != nil {
		log.Fatal("E! ", err)
	}
}

func run(configFile string) error {
	output, err := connect(configFile)
	if err != nil {
		return err
	}
	defer output.Close()
	var parser influx.Parser
	if err := parser.Init(); err != nil {
		return err
	}
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, maxLineBytes)
	for lines.Scan() {
		if len(lines.Bytes()) == 0 {
			if err := flush(output); err != nil {
				return err
			}
			continue
		}
		metric, err := parser.ParseLine(lines.Text())
		if err != nil {
			return err
		}
		output.AddMetric(metric)
	}
	return lines.Err()
}

func connect(configFile string) (*models.RunningOutput, error) {
	if err := logger.SetupLogging(&logger.Config{}); err != nil {
		return nil, err
	}
	settings := config.NewConfig()
	if err := settings.LoadAll(configFile); err != nil {
		return nil, err
	}
	if len(settings.Outputs) != 1 {
		return nil, errors.New("the configuration must have one output")
	}
	output := settings.Outputs[0]
	if err := output.Init(); err != nil {
		return nil, err
	}
	return output, output.Connect()
}

// flush empties the output's buffer. Telegraf keeps the metrics of a failed write there, and repeats it at each flush interval.
func flush(output *models.RunningOutput) (err error) {
	for range maxAttempts {
		if err = output.Write(); err == nil {
			log.Print("I! flushed")
			return nil
		}
		log.Print("W! the write will be repeated: ", err)
		time.Sleep(retryInterval)
	}
	return err
}
