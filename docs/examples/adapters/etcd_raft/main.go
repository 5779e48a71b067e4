// A register on one node of go.etcd.io/raft/v3, release 3.6 or 3.7, that speaks Quorate's adapter protocol.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"runtime/debug"
	"strconv"
	"strings"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

type object = map[string]any

type event struct {
	Type, Timer, Operation string
	Me, Nodes, ID, Value   uint64
	Message                message
	Quiet                  bool
}

type server struct {
	id, nodes      uint64
	disk           *raft.MemoryStorage
	node           *raft.RawNode
	register       string          // as JSON
	writes         map[string]bool // proposed here and not yet answered
	sends, outputs []object
}

// The search fires the timers, so the election counters have no effect on any step.
var ignored = []string{"sends", "outputs", "logger", "callStats", "electionElapsed", "randomizedElectionTimeout"}

// silent drops the log, but still panics where the library asks it to.
type silent struct{ *raft.DefaultLogger }

func (silent) Infof(string, ...any) {}

func (s *server) start() {
	s.register, s.writes = "null", map[string]bool{}
	s.node, _ = raft.NewRawNode(&raft.Config{
		ID: s.id, Storage: s.disk, Logger: silent{&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}},
		ElectionTick: 1 << 30, HeartbeatTick: 1, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 4,
	})
	for id := range s.nodes { // membership is static, so it stays out of the log
		s.node.ApplyConfChange(convert[*pb.ConfChange](struct{ Type, NodeID, NodeId uint64 }{0, id + 1, id + 1}))
	}
}

// deliver infers the type of a message, which is a value in 3.6 and a pointer in 3.7.
func deliver[M any](step func(M) error, m message) { _ = step(convert[M](m)) }

func (s *server) handle(e event) {
	s.sends, s.outputs = []object{}, []object{}
	defer func() {
		if cause := recover(); cause != nil {
			s.output(object{"type": "exception", "error": fmt.Sprint(cause), "stack": string(debug.Stack())})
		}
	}()
	switch {
	case e.Type == "boot":
		s.id, s.nodes, s.disk = e.Me+1, e.Nodes, raft.NewMemoryStorage()
		s.start()
	case e.Type == "restart":
		s.start()
	case e.Type == "receive":
		deliver(s.node.Step, e.Message)
	case e.Timer == "election":
		_ = s.node.Campaign()
	case e.Timer == "heartbeat":
		s.node.Tick()
	case e.Operation == "read":
		s.node.ReadIndex(strconv.AppendUint(nil, e.ID, 10))
	case e.Operation == "write": // its value is its id
		s.writes[fmt.Sprint(e.Value)] = true
		_ = s.node.Propose(strconv.AppendUint(nil, e.Value, 10))
	}
	for s.node.HasReady() {
		s.process(s.node.Ready())
	}
}

func (s *server) output(o object) { s.outputs = append(s.outputs, o) }

// process persists, sends and applies, in the order that the library requires.
func (s *server) process(ready raft.Ready) {
	if !raft.IsEmptyHardState(ready.HardState) {
		_ = s.disk.SetHardState(ready.HardState)
	}
	_ = s.disk.Append(ready.Entries)
	for _, m := range convert[[]message](ready.Messages) {
		s.sends = append(s.sends, object{"to": m.To - 1, "message": m})
	}
	for _, e := range convert[[]entry](ready.CommittedEntries) {
		s.output(object{"type": "applied", "index": e.Index, "command": e.command()})
		if e.Data != "" {
			s.register = e.Data
		}
		if s.writes[e.Data] {
			delete(s.writes, e.Data)
			s.output(object{"type": "reply", "id": e.command(), "value": nil})
		}
	}
	for _, read := range ready.ReadStates { // only leaders take reads, and they have applied the read index
		s.output(object{"type": "reply", "id": json.Number(read.RequestCtx), "value": json.RawMessage(s.register)})
	}
	s.node.Advance(ready)
}

func (s *server) describe() object {
	status, entries := s.node.BasicStatus(), [][]any{}
	if last, _ := s.disk.LastIndex(); last > 0 {
		stored, _ := s.disk.Entries(1, last+1, 1<<30)
		for _, e := range convert[[]entry](stored) {
			entries = append(entries, []any{e.Term, e.command()})
		}
	}
	hard := convert[struct{ Term, Commit uint64 }](status.HardState)
	role := strings.ToLower(strings.TrimPrefix(status.RaftState.String(), "State"))
	timers, operations := []string{"election"}, []string{}
	if role == "leader" {
		timers, operations = []string{"heartbeat"}, []string{"write", "read"}
	}
	return object{
		"fingerprint": fingerprint(s, ignored), "timers": timers, "operations": operations,
		"view":  object{"role": role, "term": hard.Term, "log": entries, "commit": hard.Commit},
		"sends": s.sends, "outputs": s.outputs,
	}
}

func main() {
	input, output, s := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout), &server{}
	_ = output.Encode(object{
		"protocol": 2, "name": "etcd raft " + raftVersion(), "network": "fifo", "family": "raft", "max_nodes": 5,
		"fakes": []string{"transport", "storage", "clock"}, "object": "register", "retries": []string{"read"},
	})
	for e := (event{}); input.Decode(&e) == nil; e = (event{}) {
		if s.handle(e); !e.Quiet {
			_ = output.Encode(s.describe())
		}
	}
}
