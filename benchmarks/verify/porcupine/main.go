// Runs Porcupine on the benchmark histories, and prints the verdict and the checking time as JSON.
//
//	porcupine rows FILE     "key function argument old result called returned", one operation a line
//	porcupine etcd FILE...  logs of jepsen.util, one history each; the median and the sum over the files
//	porcupine kv FILE...    logs of a key-value store, as in its repository
//	porcupine versioned FILE  a history of benchmarks.versioned_kv without versions
//	porcupine general TYPE FILE  a history of benchmarks.verify.general; prints only Ok or Illegal
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"sort"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/anishathalye/porcupine"
)

const limit = 20 * time.Second

type asked struct {
	key, function, argument, old string
}

type answer struct {
	result string // "?" if unknown
}

func partitionBy(keyOf func(input interface{}) string) func([]porcupine.Operation) [][]porcupine.Operation {
	return func(history []porcupine.Operation) [][]porcupine.Operation {
		byKey := map[string][]porcupine.Operation{}
		for _, operation := range history {
			key := keyOf(operation.Input)
			byKey[key] = append(byKey[key], operation)
		}
		parts := [][]porcupine.Operation{}
		for _, part := range byKey {
			parts = append(parts, part)
		}
		return parts
	}
}

// A register for each key, with compare-and-swap and string append. The initial value is "nil".
var register = porcupine.Model{
	Partition: partitionBy(func(input interface{}) string { return input.(asked).key }),
	Init:      func() interface{} { return "nil" },
	Hash:      func(state interface{}) uint64 { return hashText(state.(string)) },
	Step: func(state, input, output interface{}) (bool, interface{}) {
		in, out, now := input.(asked), output.(answer), state.(string)
		switch in.function {
		case "read", "get":
			return out.result == "?" || out.result == now || now == "nil" && out.result == "", now
		case "write", "put":
			return true, in.argument
		case "append":
			return true, strings.TrimPrefix(now, "nil") + in.argument
		default:
			swapped := now == in.old
			if swapped {
				now = in.argument
			}
			return out.result == "?" || out.result == strconv.FormatBool(swapped), now
		}
	},
}

func number(text string) int64 {
	value, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		fmt.Fprintln(os.Stderr, "not a number:", text)
		os.Exit(2)
	}
	return value
}

func lines(path string, each func(fields []string)) {
	file, err := os.Open(path)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	defer file.Close()
	scanner := bufio.NewScanner(file)
	for scanner.Scan() {
		each(strings.Fields(scanner.Text()))
	}
}

func rows(path string) []porcupine.Operation {
	history := []porcupine.Operation{}
	lines(path, func(f []string) {
		history = append(history, porcupine.Operation{
			Input: asked{f[0], f[1], f[2], f[3]}, Output: answer{f[4]}, Call: number(f[5]), Return: number(f[6]),
		})
	})
	return history
}

var word = regexp.MustCompile(`[\[\]]`)

func etcd(path string) []porcupine.Operation {
	const never = int64(1) << 60
	history := []porcupine.Operation{}
	open := map[string]int{}
	now := int64(0)
	lines(path, func(f []string) {
		if len(f) < 7 || f[1] != "jepsen.util" {
			return
		}
		now++
		process, kind, function := f[3], f[4], strings.TrimPrefix(f[5], ":")
		values := strings.Fields(word.ReplaceAllString(strings.Join(f[6:], " "), ""))
		if kind == ":invoke" {
			in := asked{"", function, values[0], ""}
			if function == "cas" {
				in.old, in.argument = values[0], values[1]
			}
			open[process] = len(history)
			history = append(history, porcupine.Operation{Input: in, Output: answer{"?"}, Call: now, Return: never})
			return
		}
		at, known := open[process]
		if !known {
			return
		}
		delete(open, process)
		if kind == ":info" || (kind == ":fail" && function != "cas") {
			return
		}
		history[at].Return = now
		switch {
		case function == "read":
			history[at].Output = answer{values[0]}
		case function == "cas":
			history[at].Output = answer{strconv.FormatBool(kind == ":ok")}
		}
	})
	return history
}

var event = regexp.MustCompile(`:process (\d+), :type :(\w+), :f :(\w+), :key "(.*?)", :value (?:nil|"(.*)")`)

func kv(path string) []porcupine.Operation {
	history := []porcupine.Operation{}
	open := map[string]int{}
	now := int64(0)
	lines(path, func(f []string) {
		found := event.FindStringSubmatch(strings.Join(f, " "))
		if found == nil {
			return
		}
		now++
		process, function, value := found[1], found[3], found[5]
		if found[2] == "invoke" {
			open[process] = len(history)
			history = append(history, porcupine.Operation{Input: asked{found[4], function, value, ""}, Call: now})
			return
		}
		history[open[process]].Output = answer{value}
		history[open[process]].Return = now
	})
	return history
}

func load(mode, path string) (porcupine.Model, []porcupine.Operation) {
	if mode == "versioned" {
		return versioned(path)
	}
	readers := map[string]func(string) []porcupine.Operation{"rows": rows, "etcd": etcd, "kv": kv}
	return register, readers[mode](path)
}

func check(model porcupine.Model, history []porcupine.Operation) (string, float64, float64) {
	runtime.GC()
	before, began := spent(), time.Now()
	verdict := porcupine.CheckOperationsTimeout(model, history, limit)
	return string(verdict), time.Since(began).Seconds(), spent() - before
}

func spent() float64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		return 0
	}
	seconds := func(t syscall.Timeval) float64 { return float64(t.Sec) + float64(t.Usec)/1e6 }
	return seconds(usage.Utime) + seconds(usage.Stime)
}

func main() {
	if len(os.Args) == 4 && os.Args[1] == "general" {
		fmt.Println(checkGeneral(os.Args[2], os.Args[3]))
		return
	}
	if len(os.Args) < 3 || os.Args[1] == "general" {
		fmt.Fprintln(os.Stderr, "usage: porcupine rows|etcd|kv|versioned FILE..., or porcupine general TYPE FILE")
		os.Exit(2)
	}
	times, cpu := []float64{}, 0.0
	verdicts := map[string]string{}
	for _, path := range os.Args[2:] {
		verdict, wall, used := check(load(os.Args[1], path))
		times = append(times, wall)
		cpu += used
		verdicts[path] = verdict
	}
	sort.Float64s(times)
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	sum := 0.0
	for _, each := range times {
		sum += each
	}
	_ = json.NewEncoder(os.Stdout).Encode(map[string]interface{}{
		"verdicts": verdicts, "median": times[len(times)/2], "sum": sum, "cpu": cpu, "peak_kib": usage.Maxrss,
	})
}
