package main

// Readable JSON for the library's messages. Release 3.7 has pointers where 3.6 has values, so this file
// copies fields by name. An adapter for a single release can pass the library's structs to encoding/json.

import (
	"encoding/json"
	"reflect"
	"runtime/debug"
	"strings"

	pb "go.etcd.io/raft/v3/raftpb"
)

// message has every field that is in use without snapshots and asynchronous storage.
type message struct {
	Type       messageType `json:"type"`
	From       uint64      `json:"from"`
	To         uint64      `json:"to"`
	Term       uint64      `json:"term,omitempty"`
	LogTerm    uint64      `json:"logTerm,omitempty"`
	Index      uint64      `json:"index,omitempty"`
	Entries    []entry     `json:"entries,omitempty"`
	Commit     uint64      `json:"commit,omitempty"`
	Reject     bool        `json:"reject,omitempty"`
	RejectHint uint64      `json:"rejectHint,omitempty"`
	Context    string      `json:"context,omitempty"`
}

type entry struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
	Data  string `json:"data,omitempty"`
}

// command returns the value that an entry writes, or nil for a leader's no-op.
func (e entry) command() any {
	if e.Data == "" {
		return nil
	}
	return json.Number(e.Data)
}

type messageType int32

func (t messageType) MarshalText() ([]byte, error) { return []byte(pb.MessageType(t).String()), nil }

func (t *messageType) UnmarshalText(name []byte) error {
	*t = messageType(pb.MessageType_value[string(name)])
	return nil
}

// convert copies the fields that T shares with the source, adding and removing pointers as needed.
func convert[T any](source any) (target T) {
	assign(reflect.ValueOf(&target).Elem(), reflect.ValueOf(source))
	return target
}

func assign(target, source reflect.Value) {
	switch source = reflect.Indirect(source); {
	case !source.IsValid():
	case target.Kind() == reflect.Pointer:
		target.Set(reflect.New(target.Type().Elem()))
		assign(target.Elem(), source)
	case source.IsZero():
	case target.Kind() == reflect.Struct:
		for _, pair := range sharedFields(target.Type(), source.Type()) {
			assign(target.Field(pair[0]), source.Field(pair[1]))
		}
	case target.Kind() == reflect.Slice && source.Kind() == reflect.Slice:
		target.Set(reflect.MakeSlice(target.Type(), source.Len(), source.Len()))
		for i := range source.Len() {
			assign(target.Index(i), source.Index(i))
		}
	default:
		target.Set(source.Convert(target.Type()))
	}
}

var shared = map[[2]reflect.Type][][2]int{}

func sharedFields(target, source reflect.Type) [][2]int {
	key := [2]reflect.Type{target, source}
	if _, cached := shared[key]; !cached {
		for i := range target.NumField() {
			if field, ok := source.FieldByName(target.Field(i).Name); ok {
				shared[key] = append(shared[key], [2]int{i, field.Index[0]})
			}
		}
	}
	return shared[key]
}

func raftVersion() string {
	build, _ := debug.ReadBuildInfo()
	for _, module := range build.Deps {
		if module.Path == "go.etcd.io/raft/v3" {
			return strings.TrimPrefix(module.Version, "v")
		}
	}
	return "of unknown version"
}
