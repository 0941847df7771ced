// Agents of etcd in one process. Each has its own client and connection, watches one key, and holds a lease.
//
//	etcd-agents <port,port,port> <first agent> <agents>
//
// The agents are spread evenly over the members. See Fleet.ts for the requests.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const leaseSeconds = 10

type agent struct {
	name    string
	port    string
	client  *clientv3.Client
	lease   clientv3.LeaseID
	updates chan struct{}
}

var (
	background       = context.Background()
	holding, release = context.WithCancel(background)
	holders          sync.WaitGroup
	held, ended      atomic.Int64
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// retry repeats a call until it succeeds, with the pauses of effect-raft's agents.
func retry[T any](call func() (T, error)) T {
	for {
		if value, err := call(); err == nil {
			return value
		}
		time.Sleep(time.Duration(400+rand.IntN(200)) * time.Millisecond)
	}
}

func connect(port string) *clientv3.Client {
	return must(clientv3.New(clientv3.Config{Endpoints: []string{"127.0.0.1:" + port}, Logger: zap.NewNop()}))
}

func connectToLeader(ports []string) (*clientv3.Client, error) {
	for _, port := range ports {
		client := connect(port)
		status, err := client.Status(background, client.Endpoints()[0])
		if err == nil && status.Leader == status.Header.MemberId {
			return client, nil
		}
		_ = client.Close()
	}
	return nil, errors.New("the cluster has no leader")
}

// watch returns once the agent has its key's value, and the member has created the watch.
func (a *agent) watch() {
	key := "work/" + a.name
	first := retry(func() (*clientv3.GetResponse, error) { return a.client.Get(background, key) })
	events := a.client.Watch(background, key, clientv3.WithRev(first.Header.Revision+1), clientv3.WithCreatedNotify())
	if created := <-events; !created.Created {
		panic(fmt.Sprint("cannot watch ", key, ": ", created.Err()))
	}
	go func() {
		for range events {
			a.updates <- struct{}{}
		}
	}()
}

func (a *agent) grant() (<-chan *clientv3.LeaseKeepAliveResponse, error) {
	lease, err := a.client.Grant(background, leaseSeconds)
	if err != nil {
		return nil, err
	}
	a.lease = lease.ID
	if _, err := a.client.Put(background, "alive/"+a.name, "", clientv3.WithLease(a.lease)); err != nil {
		return nil, err
	}
	return a.client.KeepAlive(holding, a.lease)
}

// hold keeps a lease until the release, and takes a new lease if it ends.
func (a *agent) hold(onRenewal func()) {
	for holding.Err() == nil {
		renewals := retry(a.grant)
		if _, isRenewed := <-renewals; isRenewed {
			held.Add(1)
			onRenewal()
			for range renewals {
			}
			held.Add(-1)
		}
		if holding.Err() == nil {
			ended.Add(1)
		}
	}
}

func join(agents []*agent) {
	var served sync.WaitGroup
	for _, a := range agents {
		served.Add(1)
		holders.Go(func() {
			a.client = connect(a.port)
			a.watch()
			a.hold(sync.OnceFunc(served.Done))
		})
	}
	served.Wait()
}

func revoke(agents []*agent) {
	release()
	holders.Wait()
	var group sync.WaitGroup
	slots := make(chan struct{}, 256)
	for _, a := range agents {
		slots <- struct{}{}
		group.Go(func() {
			// A lease that has expired meanwhile is not found.
			_, _ = a.client.Revoke(background, a.lease)
			<-slots
		})
	}
	group.Wait()
}

func write(writer *clientv3.Client, agents []*agent, count int, interval time.Duration) (delays []int64) {
	next := time.Now()
	for range count {
		a := agents[rand.IntN(len(agents))]
		start := time.Now()
		must(writer.Put(background, "work/"+a.name, fmt.Sprintf("%016x", rand.Uint64())))
		<-a.updates
		delays = append(delays, time.Since(start).Microseconds())
		next = next.Add(interval)
		time.Sleep(time.Until(next))
	}
	return delays
}

func main() {
	ports := strings.Split(os.Args[1], ",")
	first := must(strconv.Atoi(os.Args[2]))
	agents := make([]*agent, must(strconv.Atoi(os.Args[3])))
	for i := range agents {
		agents[i] = &agent{name: fmt.Sprint("a", first+i), port: ports[i%len(ports)], updates: make(chan struct{})}
	}
	writer := retry(func() (*clientv3.Client, error) { return connectToLeader(ports) })
	fmt.Println(`{"isReady":true}`)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		response := map[string]any{}
		switch words := strings.Fields(lines.Text()); words[0] {
		case "join":
			join(agents)
		case "release":
			revoke(agents)
		case "write":
			interval := time.Duration(must(strconv.Atoi(words[2]))) * time.Millisecond
			response["delays"] = write(writer, agents, must(strconv.Atoi(words[1])), interval)
		case "status":
		default:
			panic("unknown request " + words[0])
		}
		response["held"], response["ended"] = held.Load(), ended.Load()
		_ = json.NewEncoder(os.Stdout).Encode(response)
	}
}
