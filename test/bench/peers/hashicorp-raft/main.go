// One node of hashicorp/raft with its own TCP transport and raft-boltdb, and in-process clients.
//
//	program <id> <directory> <port,port,port> <command bytes>
//	program <id> <directory> <port,port,port> table <rows> <structs|classes>
//	program restore <records> <plain|indexed>
//
// Each client has one command in flight. The leader signals readiness, and
// then serves burst requests: see Bursts.ts.
package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	boltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
)

// counter is a minimal state machine, so that the benchmark measures the log.
type counter struct{ applied int }

func (c *counter) Apply(*raft.Log) any { c.applied++; return nil }

func (c *counter) ApplyBatch(logs []*raft.Log) []any {
	c.applied += len(logs)
	return make([]any, len(logs))
}

func (c *counter) Snapshot() (raft.FSMSnapshot, error) { return written(strconv.Itoa(c.applied)), nil }

func (c *counter) Restore(from io.ReadCloser) error {
	defer from.Close()
	_, err := fmt.Fscan(from, &c.applied)
	return err
}

type written string

func (w written) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write([]byte(w)); err != nil {
		return sink.Cancel()
	}
	return sink.Close()
}

func (written) Release() {}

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

func start(id int, directory string, ports []string, machine raft.FSM) *raft.Raft {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(strconv.Itoa(id))
	config.LogLevel = "ERROR"
	config.BatchApplyCh = true
	config.MaxAppendEntries = 1024
	config.SnapshotThreshold = 50_000
	config.TrailingLogs = 10_000
	if len(ports) == 1 {
		// A restart should not include the wait for an election.
		const timeout = 20 * time.Millisecond
		config.HeartbeatTimeout, config.ElectionTimeout, config.LeaderLeaseTimeout = timeout, timeout, timeout
	}
	// Fewer writes at no cost in safety: the freelist is rebuilt when the file is opened.
	files := bbolt.Options{NoFreelistSync: true, FreelistType: bbolt.FreelistMapType}
	store := must(boltdb.New(boltdb.Options{Path: filepath.Join(directory, "raft.db"), BoltOptions: &files}))
	cache := must(raft.NewLogCache(16_384, store))
	snapshots := must(raft.NewFileSnapshotStore(directory, 1, io.Discard))
	address := "127.0.0.1:" + ports[id-1]
	announced := must(net.ResolveTCPAddr("tcp", address))
	// See Relay.ts.
	if listen := os.Getenv("BENCH_LISTEN"); listen != "" {
		address = listen
	}
	transport := must(raft.NewTCPTransport(address, announced, 3, 10*time.Second, io.Discard))
	members := raft.Configuration{}
	for place, port := range ports {
		members.Servers = append(members.Servers, raft.Server{
			ID: raft.ServerID(strconv.Itoa(place + 1)), Address: raft.ServerAddress("127.0.0.1:" + port),
		})
	}
	if !must(raft.HasExistingState(cache, store, snapshots)) {
		check(raft.BootstrapCluster(config, cache, store, snapshots, transport, members))
	}
	return must(raft.NewRaft(config, machine, cache, store, snapshots, transport))
}

// measure runs one burst. The first quarter is a warm-up.
func measure(call func(), clients int, length time.Duration) {
	begin := time.Now().Add(length / 4)
	end := begin.Add(length)
	latencies := make([][]int64, clients)
	var group sync.WaitGroup
	var calls atomic.Int64
	for client := range clients {
		group.Go(func() {
			for {
				sent := time.Now()
				call()
				calls.Add(1)
				now := time.Now()
				if !now.Before(end) {
					return
				}
				if !now.Before(begin) {
					latencies[client] = append(latencies[client], now.Sub(sent).Microseconds())
				}
			}
		})
	}
	group.Wait()
	all := slices.Concat(latencies...)
	slices.Sort(all)
	if len(all) == 0 {
		all = []int64{0}
	}
	fmt.Printf("{\"clients\":%d,\"operations\":%d,\"all\":%d,\"seconds\":%.3f,\"p50\":%d,\"p99\":%d}\n",
		clients, len(all), calls.Load(), length.Seconds(), all[len(all)/2], all[len(all)*99/100])
}

// lead starts a node, and returns once it is the leader.
func lead(machine raft.FSM) *raft.Raft {
	node := start(must(strconv.Atoi(os.Args[1])), os.Args[2], strings.Split(os.Args[3], ","), machine)
	if !<-node.LeaderCh() {
		select {}
	}
	return node
}

// serve answers requests until stdin ends.
func serve(works map[string]func(), counts map[string]func() int) {
	fmt.Println(`{"isReady":true}`)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		if words[0] == "count" {
			fmt.Printf("{\"operations\":%d}\n", counts[words[1]]())
		} else {
			measure(works[words[0]], must(strconv.Atoi(words[1])), must(time.ParseDuration(words[2]+"ms")))
		}
	}
}

func liveHeap() int {
	var memory runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&memory)
	return int(memory.HeapAlloc)
}

func main() {
	switch {
	case len(os.Args) == 4 && os.Args[1] == "restore":
		restoreUsers(must(strconv.Atoi(os.Args[2])), os.Args[3] == "indexed")
	case len(os.Args) == 5:
		size, node := must(strconv.Atoi(os.Args[4])), lead(&counter{})
		write := func() { check(node.Apply(make([]byte, size), 10*time.Second).Error()) }
		serve(map[string]func(){"write": write}, nil)
	case len(os.Args) == 7 && os.Args[4] == "table" && os.Args[6] == "structs":
		serveTable(must(strconv.Atoi(os.Args[5])), integers)
	case len(os.Args) == 7 && os.Args[4] == "table" && os.Args[6] == "classes":
		serveTable(must(strconv.Atoi(os.Args[5])), dates)
	default:
		os.Exit(2)
	}
}
