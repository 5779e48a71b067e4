package main

// A fingerprint for any acyclic Go value, including its unexported fields. Copy this file into your adapter.

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
)

// fingerprint hashes all that is reachable from the value, except for struct fields with the ignored names.
func fingerprint(value any, ignored []string) string {
	encoder := stateEncoder{ignored: ignored, buffer: make([]byte, 0, 1024)}
	encoder.encode(reflect.ValueOf(value))
	digest := sha256.Sum256(encoder.buffer)
	return fmt.Sprintf("%x", digest[:16])
}

type stateEncoder struct {
	ignored []string
	buffer  []byte
}

func (e *stateEncoder) number(n uint64) { e.buffer = binary.AppendUvarint(e.buffer, n) }

func (e *stateEncoder) text(s string) {
	e.number(uint64(len(s)))
	e.buffer = append(e.buffer, s...)
}

func (e *stateEncoder) flag(b bool) bool {
	if b {
		e.number(1)
	} else {
		e.number(0)
	}
	return b
}

func (e *stateEncoder) encode(v reflect.Value) {
	switch kind := v.Kind(); {
	case v.CanUint():
		e.number(v.Uint())
	case v.CanInt():
		e.number(uint64(v.Int()))
	case kind == reflect.Bool:
		e.flag(v.Bool())
	case kind == reflect.String:
		e.text(v.String())
	case kind == reflect.Func: // captured variables are out of reach
		e.text(runtime.FuncForPC(v.Pointer()).Name())
	case kind == reflect.Pointer:
		if e.flag(!v.IsNil()) {
			e.encode(v.Elem())
		}
	case kind == reflect.Interface:
		if e.flag(!v.IsNil()) {
			e.text(v.Elem().Type().String())
			e.encode(v.Elem())
		}
	case kind == reflect.Slice || kind == reflect.Array:
		e.number(uint64(v.Len()))
		for i := range v.Len() {
			e.encode(v.Index(i))
		}
	case kind == reflect.Struct:
		for _, i := range e.stateFields(v.Type()) {
			e.encode(v.Field(i))
		}
	case kind == reflect.Map:
		items := make([][]byte, 0, v.Len())
		for iterator := v.MapRange(); iterator.Next(); {
			item := stateEncoder{ignored: e.ignored}
			item.encode(iterator.Key())
			item.encode(iterator.Value())
			items = append(items, item.buffer)
		}
		slices.SortFunc(items, bytes.Compare)
		e.text(string(bytes.Join(items, nil)))
	default:
		panic(fmt.Sprintf("cannot fingerprint a %s: ignore the field, or add a case for it", v.Type()))
	}
}

var stateFieldCache = map[reflect.Type][]int{}

// stateFields also leaves out the caches that protobuf keeps in each message.
func (e *stateEncoder) stateFields(t reflect.Type) []int {
	indices, cached := stateFieldCache[t]
	if !cached {
		for i := range t.NumField() {
			field := t.Field(i)
			isCache := field.Name == "sizeCache" || strings.HasPrefix(field.Type.PkgPath(), "google.golang.org/protobuf")
			if !isCache && !slices.Contains(e.ignored, field.Name) {
				indices = append(indices, i)
			}
		}
		stateFieldCache[t] = indices
	}
	return indices
}
