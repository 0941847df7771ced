// The restore of a go-memdb table with the records of nodes/Users.ts, without Raft or a disk.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/go-memdb"
)

const creditLevels = 1000

type user struct {
	ID, Name, Email string
	Credits         int
	IsActive        bool
}

// snapshotOfUsers returns one line of JSON for each record, in the order of the keys.
func snapshotOfUsers(records int) *bytes.Buffer {
	users := make([]user, records)
	for n := range users {
		text := strconv.Itoa(n)
		users[n] = user{"user-" + text, "Name " + text, "user" + text + "@example.com", n % creditLevels, true}
	}
	slices.SortFunc(users, func(one, other user) int { return strings.Compare(one.ID, other.ID) })
	snapshot := new(bytes.Buffer)
	encoder := json.NewEncoder(snapshot)
	for _, each := range users {
		check(encoder.Encode(each))
	}
	return snapshot
}

func usersDatabase(isIndexed bool) *memdb.MemDB {
	indexes := map[string]*memdb.IndexSchema{"id": {Name: "id", Unique: true, Indexer: &memdb.StringFieldIndex{Field: "ID"}}}
	if isIndexed {
		indexes["email"] = &memdb.IndexSchema{Name: "email", Indexer: &memdb.StringFieldIndex{Field: "Email"}}
		indexes["credits"] = &memdb.IndexSchema{Name: "credits", Indexer: &memdb.IntFieldIndex{Field: "Credits"}}
	}
	return must(memdb.NewMemDB(&memdb.DBSchema{Tables: map[string]*memdb.TableSchema{"users": {Name: "users", Indexes: indexes}}}))
}

func cpuSeconds() float64 {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
}

// restoreUsers prints the cost of the restore, and the number of records that the table then has.
func restoreUsers(records int, isIndexed bool) {
	decoder := json.NewDecoder(snapshotOfUsers(records))
	runtime.GC()
	start, cpuBefore := time.Now(), cpuSeconds()
	database := usersDatabase(isIndexed)
	txn := database.Txn(true)
	for decoder.More() {
		row := new(user)
		check(decoder.Decode(row))
		check(txn.Insert("users", row))
	}
	txn.Commit()
	seconds, cpu := time.Since(start).Seconds(), cpuSeconds()-cpuBefore
	count := 0
	for rows := must(database.Txn(false).Get("users", "id")); rows.Next() != nil; {
		count++
	}
	fmt.Printf(`{"seconds":%g,"cpuSeconds":%g,"records":%d}`+"\n", seconds, cpu, count)
}
