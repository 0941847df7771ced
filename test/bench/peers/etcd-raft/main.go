// Three nodes of etcd's raft in one thread: <proposals per round> <milliseconds>.
package main

import (
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"runtime"
	"strconv"
	"strings"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Only this thread's CPU time is measured, as for the other subjects.
func init() { runtime.LockOSThread() }

type node struct {
	*raft.RawNode
	log *raft.MemoryStorage
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func main() {
	perRound := must(strconv.Atoi(os.Args[1]))
	seconds := float64(must(strconv.Atoi(os.Args[2]))) / 1000
	raft.SetLogger(&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)})
	nodes := make([]node, 3)
	for place := range nodes {
		storage := raft.NewMemoryStorage()
		check(storage.ApplySnapshot(initialSnapshot()))
		nodes[place] = node{must(raft.NewRawNode(&raft.Config{
			ID: uint64(place + 1), ElectionTick: 10, HeartbeatTick: 1, Storage: storage, Applied: 1,
			MaxSizePerMsg: math.MaxUint64, MaxInflightMsgs: 4096,
		})), storage}
	}
	check(nodes[0].Campaign())
	settle(nodes)
	command := []byte("xxxxxxxxxxxxxxxx")
	round := func() {
		entries := make([]*pb.Entry, perRound)
		for place := range entries {
			entries[place] = &pb.Entry{Data: command}
		}
		check(nodes[0].Step(&pb.Message{Type: pb.MsgProp.Enum(), From: new(uint64(1)), Entries: entries}))
		settle(nodes)
		// Compacts the entries that every node has applied.
		if last := must(nodes[0].log.LastIndex()); last%65536 < uint64(perRound) {
			for _, each := range nodes {
				check(each.log.Compact(each.BasicStatus().Applied))
			}
		}
	}
	runFor(seconds/2, perRound, round)
	fmt.Printf("{\"perSecond\":%.0f}\n", runFor(seconds, perRound, round))
}

// initialSnapshot is the initial snapshot, which contains only the membership.
func initialSnapshot() *pb.Snapshot {
	return &pb.Snapshot{Metadata: &pb.SnapshotMetadata{
		Index: new(uint64(1)), Term: new(uint64(1)), ConfState: &pb.ConfState{Voters: []uint64{1, 2, 3}},
	}}
}

// settle delivers messages until none are left. Writes are instantly durable.
func settle(nodes []node) {
	for isQuiet := false; !isQuiet; {
		isQuiet = true
		for _, each := range nodes {
			if !each.HasReady() {
				continue
			}
			isQuiet = false
			ready := each.Ready()
			if !raft.IsEmptyHardState(ready.HardState) {
				check(each.log.SetHardState(ready.HardState))
			}
			check(each.log.Append(ready.Entries))
			for _, message := range ready.Messages {
				check(nodes[message.GetTo()-1].Step(message))
			}
			each.Advance(ready)
		}
	}
}

func processorSeconds() float64 {
	text := string(must(os.ReadFile("/proc/thread-self/schedstat")))
	return must(strconv.ParseFloat(strings.Split(text, " ")[0], 64)) / 1e9
}

// runFor returns the proposals per second of the thread's CPU time.
func runFor(seconds float64, perRound int, round func()) float64 {
	stretch := max(1, 4096/perRound)
	begin := processorSeconds()
	rounds := 0
	for processorSeconds()-begin < seconds {
		for range stretch {
			round()
		}
		rounds += stretch
	}
	return float64(rounds*perRound) / (processorSeconds() - begin)
}
