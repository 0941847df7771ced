// A go-memdb table with the rows, indexes and workloads of nodes/Orders.ts and nodes/table.ts.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-memdb"
	"github.com/hashicorp/raft"
)

const tenants, pageSize, times, fillSize, mixPeriod = 100, 50, 1_000_003, 1000, 10

type order[T any] struct {
	ID, Tenant, Email, Title, Status string
	Amount                           int
	Created, Until                   T
	IsGift                           bool
}

type command[T any] struct {
	Insert   []*order[T] `json:",omitempty"`
	From, To string      `json:",omitempty"`
	Until    T           `json:",omitzero"`
}

func keyOf(n int) string { return "order-" + strconv.FormatUint(uint64(uint32(n)*2654435761), 16) }

func (m *machine[T]) orderOf(n int) *order[T] {
	text := strconv.Itoa(n)
	return &order[T]{keyOf(n), "tenant-" + strconv.Itoa(n%tenants), "user" + text + "@example.com", "Order number " + text,
		"open", n % 1000, m.timeOf(n), m.timeOf(n * 7919 % times), false}
}

func (m *machine[T]) newDatabase() *memdb.MemDB {
	indexes := map[string]*memdb.IndexSchema{
		"id":     {Name: "id", Unique: true, Indexer: &memdb.StringFieldIndex{Field: "ID"}},
		"email":  {Name: "email", Unique: true, Indexer: &memdb.StringFieldIndex{Field: "Email"}},
		"expiry": {Name: "expiry", Indexer: m.byUntil},
		"tenant": {Name: "tenant", Indexer: &memdb.CompoundIndex{Indexes: []memdb.Indexer{
			&memdb.StringFieldIndex{Field: "Tenant"}, m.byCreated}}},
	}
	return must(memdb.NewMemDB(&memdb.DBSchema{Tables: map[string]*memdb.TableSchema{"orders": {Name: "orders", Indexes: indexes}}}))
}

type machine[T any] struct {
	timeType[T]
	database atomic.Pointer[memdb.MemDB]
	size     atomic.Int64
}

func (m *machine[T]) run(txn *memdb.Txn, c command[T]) error {
	for _, row := range c.Insert {
		if must(txn.First("orders", "email", row.Email)) != nil {
			return errors.New("the email is taken")
		}
		check(txn.Insert("orders", row))
		m.size.Add(1)
	}
	if c.From != "" {
		for place, key := range []string{c.From, c.To} {
			row := *must(txn.First("orders", "id", key)).(*order[T])
			row.Amount += 2*place - 1
			row.Until = c.Until
			check(txn.Insert("orders", &row))
		}
	}
	return nil
}

func (m *machine[T]) Apply(log *raft.Log) any { return m.ApplyBatch([]*raft.Log{log})[0] }

// ApplyBatch uses one transaction, which is faster than one for each command.
func (m *machine[T]) ApplyBatch(logs []*raft.Log) []any {
	replies := make([]any, len(logs))
	txn := m.database.Load().Txn(true)
	for place, log := range logs {
		if log.Type != raft.LogCommand {
			continue
		}
		var c command[T]
		check(json.Unmarshal(log.Data, &c))
		replies[place] = m.run(txn, c)
	}
	txn.Commit()
	return replies
}

type view struct{ txn *memdb.Txn }

func (m *machine[T]) Snapshot() (raft.FSMSnapshot, error) {
	return view{m.database.Load().Txn(false)}, nil
}

func (v view) Persist(sink raft.SnapshotSink) error {
	out := bufio.NewWriterSize(sink, 1<<16)
	encoder, rows := json.NewEncoder(out), must(v.txn.Get("orders", "id"))
	for row := rows.Next(); row != nil; row = rows.Next() {
		check(encoder.Encode(row))
	}
	check(out.Flush())
	return sink.Close()
}

func (view) Release() {}

func (m *machine[T]) Restore(from io.ReadCloser) error {
	database, decoder := m.newDatabase(), json.NewDecoder(bufio.NewReaderSize(from, 1<<16))
	txn := database.Txn(true)
	for m.size.Store(0); decoder.More(); m.size.Add(1) {
		row := new(order[T])
		check(decoder.Decode(row))
		check(txn.Insert("orders", row))
	}
	txn.Commit()
	m.database.Store(database)
	return from.Close()
}

func (m *machine[T]) page(tenant string, created T) []order[T] {
	rows := must(m.database.Load().Txn(false).LowerBound("orders", "tenant", tenant, created))
	page := make([]order[T], 0, pageSize)
	for row := rows.Next(); row != nil && row.(*order[T]).Tenant == tenant && len(page) < pageSize; row = rows.Next() {
		page = append(page, *row.(*order[T]))
	}
	return page
}

func serveTable[T any](rows int, kind timeType[T]) {
	m := &machine[T]{timeType: kind}
	m.database.Store(m.newDatabase())
	node := lead(m)
	check(node.Barrier(0).Error())
	apply := func(c command[T]) {
		future := node.Apply(must(json.Marshal(c)), time.Minute)
		check(future.Error())
		if err, failed := future.Response().(error); failed {
			check(err)
		}
	}
	var next atomic.Int64
	insert := func(count int) {
		added := make([]*order[T], count)
		for place := range added {
			added[place] = m.orderOf(int(next.Add(1) - 1))
		}
		apply(command[T]{Insert: added})
	}
	if next.Store(m.size.Load()); next.Load() == 0 {
		for left := rows; left > 0; left -= fillSize {
			insert(min(left, fillSize))
		}
		check(node.Snapshot().Error())
	}
	update := func() {
		apply(command[T]{From: keyOf(rand.N(rows)), To: keyOf(rand.N(rows)), Until: m.timeOf(rand.N(times))})
	}
	page := func() []order[T] {
		check(node.VerifyLeader().Error())
		found := m.page("tenant-"+strconv.Itoa(rand.N(tenants)), m.timeOf(rand.N(rows-tenants*pageSize)))
		if len(found) != pageSize {
			check(errors.New("a page is short"))
		}
		return found
	}
	encode := func() { must(json.Marshal(page())) }
	var mixed atomic.Int64
	serve(map[string]func(){
		"insert": func() { insert(1) },
		"update": update,
		"page":   func() { page() },
		"json":   encode,
		"hit":    encode,
		"miss":   encode,
		"mix": func() {
			if mixed.Add(1)%mixPeriod == 0 {
				update()
			} else {
				page()
			}
		},
	}, map[string]func() int{"rows": func() int { return int(m.size.Load()) }, "heap": liveHeap})
}
