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

const tenants, pageSize, times, fillSize = 100, 50, 1_000_003, 1000

type order struct {
	ID, Tenant, Email, Title, Status string
	Amount, Created, Until           int
	IsGift                           bool
}

type command struct {
	Insert   []*order `json:",omitempty"`
	From, To string   `json:",omitempty"`
	Until    int      `json:",omitempty"`
}

func keyOf(n int) string { return "order-" + strconv.FormatUint(uint64(uint32(n)*2654435761), 16) }

func orderOf(n int) *order {
	text := strconv.Itoa(n)
	return &order{keyOf(n), "tenant-" + strconv.Itoa(n%tenants), "user" + text + "@example.com", "Order number " + text,
		"open", n % 1000, n, n * 7919 % times, false}
}

func newDatabase() *memdb.MemDB {
	indexes := map[string]*memdb.IndexSchema{
		"id":     {Name: "id", Unique: true, Indexer: &memdb.StringFieldIndex{Field: "ID"}},
		"email":  {Name: "email", Unique: true, Indexer: &memdb.StringFieldIndex{Field: "Email"}},
		"expiry": {Name: "expiry", Indexer: &memdb.IntFieldIndex{Field: "Until"}},
		"tenant": {Name: "tenant", Indexer: &memdb.CompoundIndex{Indexes: []memdb.Indexer{
			&memdb.StringFieldIndex{Field: "Tenant"}, &memdb.IntFieldIndex{Field: "Created"}}}},
	}
	return must(memdb.NewMemDB(&memdb.DBSchema{Tables: map[string]*memdb.TableSchema{"orders": {Name: "orders", Indexes: indexes}}}))
}

type machine struct {
	database atomic.Pointer[memdb.MemDB]
	size     atomic.Int64
}

func (m *machine) run(txn *memdb.Txn, c command) error {
	for _, row := range c.Insert {
		if must(txn.First("orders", "email", row.Email)) != nil {
			return errors.New("the email is taken")
		}
		check(txn.Insert("orders", row))
		m.size.Add(1)
	}
	if c.From != "" {
		for place, key := range []string{c.From, c.To} {
			row := *must(txn.First("orders", "id", key)).(*order)
			row.Amount += 2*place - 1
			row.Until = c.Until
			check(txn.Insert("orders", &row))
		}
	}
	return nil
}

func (m *machine) Apply(log *raft.Log) any { return m.ApplyBatch([]*raft.Log{log})[0] }

// ApplyBatch uses one transaction, which is faster than one for each command.
func (m *machine) ApplyBatch(logs []*raft.Log) []any {
	replies := make([]any, len(logs))
	txn := m.database.Load().Txn(true)
	for place, log := range logs {
		if log.Type != raft.LogCommand {
			continue
		}
		var c command
		check(json.Unmarshal(log.Data, &c))
		replies[place] = m.run(txn, c)
	}
	txn.Commit()
	return replies
}

type view struct{ txn *memdb.Txn }

func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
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

func (m *machine) Restore(from io.ReadCloser) error {
	database, decoder := newDatabase(), json.NewDecoder(bufio.NewReaderSize(from, 1<<16))
	txn := database.Txn(true)
	for m.size.Store(0); decoder.More(); m.size.Add(1) {
		row := new(order)
		check(decoder.Decode(row))
		check(txn.Insert("orders", row))
	}
	txn.Commit()
	m.database.Store(database)
	return from.Close()
}

func (m *machine) page(tenant string, created int) []order {
	rows := must(m.database.Load().Txn(false).LowerBound("orders", "tenant", tenant, created))
	page := make([]order, 0, pageSize)
	for row := rows.Next(); row != nil && row.(*order).Tenant == tenant && len(page) < pageSize; row = rows.Next() {
		page = append(page, *row.(*order))
	}
	return page
}

func serveTable(rows int) {
	m := &machine{}
	m.database.Store(newDatabase())
	node := lead(m)
	check(node.Barrier(0).Error())
	apply := func(c command) {
		future := node.Apply(must(json.Marshal(c)), time.Minute)
		check(future.Error())
		if err, failed := future.Response().(error); failed {
			check(err)
		}
	}
	var next atomic.Int64
	insert := func(count int) {
		added := make([]*order, count)
		for place := range added {
			added[place] = orderOf(int(next.Add(1) - 1))
		}
		apply(command{Insert: added})
	}
	if next.Store(m.size.Load()); next.Load() == 0 {
		for left := rows; left > 0; left -= fillSize {
			insert(min(left, fillSize))
		}
		check(node.Snapshot().Error())
	}
	serve(map[string]func(){
		"insert": func() { insert(1) },
		"update": func() { apply(command{From: keyOf(rand.N(rows)), To: keyOf(rand.N(rows)), Until: rand.N(times)}) },
		"page": func() {
			check(node.VerifyLeader().Error())
			if len(m.page("tenant-"+strconv.Itoa(rand.N(tenants)), rand.N(rows-tenants*pageSize))) != pageSize {
				check(errors.New("a page is short"))
			}
		},
	}, map[string]func() int{"rows": func() int { return int(m.size.Load()) }, "heap": liveHeap})
}
