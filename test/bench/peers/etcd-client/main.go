// Closed-loop etcd clients in one process, each with one request in flight.
//
//	etcd-client <host:port,...>
//
// They run bursts of 16-byte writes or linearizable reads: see Bursts.ts. Several clients call all members
// in turn. A single client calls the leader, because a follower would add a hop to its latency.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

type load struct {
	All        int64   `json:"all"`
	Operations int     `json:"operations"`
	Seconds    float64 `json:"seconds"`
	P50        int64   `json:"p50"`
}

func run(clients int, length time.Duration, call func() error) load {
	begin := time.Now().Add(length / 4)
	end := begin.Add(length)
	all := make([][]int64, clients)
	var group sync.WaitGroup
	var calls atomic.Int64
	for client := range clients {
		group.Go(func() {
			for now := time.Now(); now.Before(end); {
				sent := now
				if err := call(); err != nil {
					panic(err)
				}
				calls.Add(1)
				now = time.Now()
				if now.After(begin) && now.Before(end) {
					all[client] = append(all[client], now.Sub(sent).Microseconds())
				}
			}
		})
	}
	group.Wait()
	latencies := slices.Concat(all...)
	slices.Sort(latencies)
	middle := int64(0)
	if len(latencies) > 0 {
		middle = latencies[len(latencies)/2]
	}
	return load{calls.Load(), len(latencies), length.Seconds(), middle}
}

func connect(endpoints ...string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: 5 * time.Second})
	if err != nil {
		panic(err)
	}
	return client
}

func leaderOf(client *clientv3.Client) string {
	for _, endpoint := range client.Endpoints() {
		status, err := client.Status(context.Background(), endpoint)
		if err != nil {
			panic(err)
		}
		if status.Leader == status.Header.MemberId {
			return endpoint
		}
	}
	panic("the cluster has no leader")
}

func worksOf(client *clientv3.Client) map[string]func() error {
	return map[string]func() error{
		"write": func() error { _, err := client.Put(context.Background(), "key", "0123456789abcdef"); return err },
		"read":  func() error { _, err := client.Get(context.Background(), "key"); return err },
	}
}

func main() {
	client := connect(strings.Split(os.Args[1], ",")...)
	defer client.Close()
	onAll := worksOf(client)
	if err := onAll["write"](); err != nil {
		panic(err)
	}
	leader := connect(leaderOf(client))
	defer leader.Close()
	onLeader := worksOf(leader)
	fmt.Println(`{"isReady":true}`)
	var work string
	var clients, milliseconds int
	for {
		if _, err := fmt.Scanln(&work, &clients, &milliseconds); err != nil {
			return
		}
		works := onAll
		if clients == 1 {
			works = onLeader
		}
		_ = json.NewEncoder(os.Stdout).Encode(run(clients, time.Duration(milliseconds)*time.Millisecond, works[work]))
	}
}
