// The part of the Go adapters that is independent of the library.
// docs/reference/clients.md describes the protocol.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// The library's version, set by the linker.
var version string

type object = map[string]any

type hello struct {
	Topic            string
	Config, Consumer map[string]string
}

type position struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// A header is a name and a value.
type header = [2]string

type request struct {
	ID                  *uint64
	Op, Topic           string
	Partition           int32
	Value               int64
	Key, Payload        *string
	Tombstone           bool
	Headers             []header
	CancelAfterMs       *int `json:"cancel_after_ms"`
	TimeoutMs           int  `json:"timeout_ms"`
	Batch               int
	Pattern             string
	Topics              []string
	Offsets, Partitions []position
}

// A failure is an error with the classification that the protocol needs.
type failure struct {
	error
	kind    string
	certain bool
}

// The result of a request whose response comes from a callback.
var errPending = errors.New("pending")

var output sync.Mutex

// The exit codes after an error in the adapter itself, and after a panic.
const exitFailure, exitPanic = 70, 2

func main() {
	defer guard()
	input := json.NewDecoder(os.Stdin)
	var first hello
	if err := input.Decode(&first); err != nil {
		panic(err)
	}
	adapter := newAdapter(first)
	requests := make(chan request)
	closeOnSignal(requests)
	emit(adapter.ready())
	if slices.Contains(os.Args, "--describe") {
		return
	}
	go readRequests(input, first.Topic, requests)
	for r := range requests {
		r.respond(adapter.handle(r))
		if r.Op == "close" {
			return
		}
	}
}

// guard tells a panic of the adapter from one of the library. Every goroutine and callback defers it.
func guard() {
	cause := recover()
	if cause == nil {
		return
	}
	trace := fmt.Sprintf("panic: %v\n\n%s", cause, debug.Stack())
	if isOwnPanic() {
		emit(object{"adapter_error": trace})
		os.Exit(exitFailure)
	}
	fmt.Fprint(os.Stderr, trace)
	os.Exit(exitPanic)
}

// isOwnPanic looks for the innermost frame of the adapter or the library.
func isOwnPanic() bool {
	const ownFrames = 3 // Callers, this function and guard.
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(ownFrames, callers)])
	for {
		frame, more := frames.Next()
		if strings.HasPrefix(frame.Function, "main.") {
			return true
		}
		if strings.HasPrefix(frame.Function, "github.com/") || !more {
			return false
		}
	}
}

func readRequests(input *json.Decoder, topic string, requests chan<- request) {
	defer guard()
	for input.More() {
		r := request{Op: "send", Topic: topic}
		if err := input.Decode(&r); err != nil {
			panic(err)
		}
		requests <- r
	}
	requests <- request{Op: "close"}
}

func closeOnSignal(requests chan<- request) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	go func() {
		<-signals
		requests <- request{Op: "close"}
	}()
}

func (r request) respond(ok object, err error) {
	switch {
	case r.ID == nil || err == errPending:
	case err != nil:
		classified := failure{kind: "other"}
		errors.As(err, &classified)
		if isFenced(classified.error) || isFenced(err) {
			classified.kind = "fenced"
		}
		emit(object{"id": r.ID, "error": err.Error(), "kind": classified.kind, "certain": classified.certain})
	case ok == nil:
		emit(object{"id": r.ID, "ok": object{}})
	default:
		emit(object{"id": r.ID, "ok": ok})
	}
}

func (r request) payload() []byte {
	if r.Tombstone {
		return nil
	}
	if r.Payload != nil {
		return raw(*r.Payload)
	}
	return strconv.AppendInt(nil, r.Value, 10)
}

// raw and text convert between bytes and the protocol's strings, which have one character per byte.
func raw(text string) []byte {
	data := make([]byte, 0, len(text))
	for _, character := range text {
		data = append(data, byte(character))
	}
	return data
}

func text(data []byte) string {
	characters := make([]rune, len(data))
	for index, value := range data {
		characters[index] = rune(value)
	}
	return string(characters)
}

func emit(message object) {
	output.Lock()
	defer output.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(message); err != nil {
		panic(err)
	}
}

func emitRebalance(event string, changed map[string][]int32, memberID string, generation int32) {
	partitions := []object{}
	for topic, indexes := range changed {
		for _, index := range indexes {
			partitions = append(partitions, object{"topic": topic, "partition": index})
		}
	}
	emit(object{"event": event, "partitions": partitions, "member_id": memberID, "generation": generation})
}

func consumed(topic string, partition int32, offset int64, key, value []byte, headers []header) object {
	nullable := func(data []byte) any {
		if data == nil {
			return nil
		}
		return text(data)
	}
	return object{
		"topic": topic, "partition": partition, "offset": offset,
		"key": nullable(key), "payload": nullable(value), "headers": headers,
	}
}

func byTopic(positions []position) map[string][]int32 {
	partitions := map[string][]int32{}
	for _, p := range positions {
		partitions[p.Topic] = append(partitions[p.Topic], p.Partition)
	}
	return partitions
}

// initTransactions repeats an attempt while the coordinator is busy ending the previous producer's
// transaction. Older versions of both libraries leave that to the caller.
func initTransactions(busy error, attempt func() error) error {
	err := attempt()
	for ; errors.Is(err, busy); err = attempt() {
		time.Sleep(100 * time.Millisecond)
	}
	return fatal(err)
}

func fatal(err error) error {
	if err == nil {
		return nil
	}
	return failure{err, "fatal", false}
}

func unsupported(what string) error {
	return failure{fmt.Errorf("%s is not supported", what), "unsupported", true}
}

// refuseIf ends the handshake if the configuration is unusable.
func refuseIf(err error) {
	if err != nil {
		emit(object{"error": err.Error(), "kind": "unsupported"})
		os.Exit(1)
	}
}

// A setting has the name that the Java client uses. Its methods refuse invalid values.
type setting struct{ name, value string }

func (s setting) refuse() {
	refuseIf(unsupported(s.name + "=" + s.value))
}

func (s setting) number() int {
	number, err := strconv.ParseInt(s.value, 10, 32)
	if err != nil {
		s.refuse()
	}
	return int(number)
}

func (s setting) duration() time.Duration { return millis(s.number()) }

func (s setting) flag() bool { return oneOf(s, map[string]bool{"true": true, "false": false}) }

func oneOf[T any](s setting, choices map[string]T) T {
	choice, found := choices[s.value]
	if !found {
		s.refuse()
	}
	return choice
}

func millis(count int) time.Duration { return time.Duration(count) * time.Millisecond }
