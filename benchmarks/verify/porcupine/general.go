// Checks a history of benchmarks.verify.general, with a model of models.go.
package main

import (
	"encoding/json"
	"io"
	"log"
	"math"
	"os"
	"slices"

	"github.com/anishathalye/porcupine"
)

// An argument or a result, decoded once so that a step only compares numbers or strings.
type operand struct {
	numbers []int // none for null, 0 or 1 for a Boolean, and those of a list in their order
	text    string
}

func (o *operand) add(value interface{}) {
	switch value := value.(type) {
	case string:
		o.text = value
	case float64:
		o.numbers = append(o.numbers, int(value))
	case bool:
		o.numbers = append(o.numbers, bit(value))
	case []interface{}:
		for _, item := range value {
			o.add(item)
		}
	case map[string]interface{}:
		o.add([]interface{}{value["from"], value["to"], value["amount"]})
	}
}

func bit(flag bool) int {
	if flag {
		return 1
	}
	return 0
}

type request struct {
	function, key    string
	argument, result operand
	timedOut         bool
}

// Whether the result may have been these numbers, or null if there are none.
func (r *request) returned(numbers ...int) bool {
	return r.timedOut || slices.Equal(r.result.numbers, numbers)
}

// Reads a history without its timed-out reads. Other calls that timed out never return.
func readRequests(path string, reads []string) []porcupine.Operation {
	file, err := os.Open(path)
	if err != nil {
		log.Fatal(err)
	}
	defer file.Close()
	history := []porcupine.Operation{}
	for decoder := json.NewDecoder(file); ; {
		line := struct {
			F, Key, Type     string
			Call, Return     int64
			Argument, Result interface{}
		}{Return: math.MaxInt64}
		if err := decoder.Decode(&line); err == io.EOF {
			return history
		} else if err != nil {
			log.Fatal(err)
		}
		r := &request{function: line.F, key: line.Key, timedOut: line.Type == "info"}
		r.argument.add(line.Argument)
		r.result.add(line.Result)
		if !r.timedOut || !slices.Contains(reads, r.function) {
			history = append(history, porcupine.Operation{Input: r, Call: line.Call, Return: line.Return})
		}
	}
}

// There is no timeout, because the caller limits the CPU time.
func checkGeneral(typeName, path string) porcupine.CheckResult {
	dataType, known := dataTypes[typeName]
	if !known {
		log.Fatalf("models.go has no type %q", typeName)
	}
	model := dataType.model
	model.Partition = partitionBy(func(input interface{}) string { return input.(*request).key })
	return porcupine.CheckOperationsTimeout(model, readRequests(path, dataType.reads), 0)
}
