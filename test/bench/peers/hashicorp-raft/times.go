// The times in a row: integers beside effect-raft's structs, and dates beside its classes.
package main

import (
	"encoding/binary"
	"time"

	"github.com/hashicorp/go-memdb"
)

type timeType[T any] struct {
	timeOf             func(seconds int) T
	byCreated, byUntil memdb.Indexer
}

var integers = timeType[int]{
	timeOf:    func(seconds int) int { return seconds },
	byCreated: &memdb.IntFieldIndex{Field: "Created"},
	byUntil:   &memdb.IntFieldIndex{Field: "Until"},
}

var dates = timeType[time.Time]{
	timeOf:    func(seconds int) time.Time { return time.Unix(1.8e9+int64(seconds), 0).UTC() },
	byCreated: dateIndex(func(row *order[time.Time]) time.Time { return row.Created }),
	byUntil:   dateIndex(func(row *order[time.Time]) time.Time { return row.Until }),
}

// dateIndex orders rows by a date after 1970. go-memdb has no indexer for dates.
type dateIndex func(*order[time.Time]) time.Time

func dateKey(date time.Time) []byte {
	return binary.BigEndian.AppendUint64(nil, uint64(date.UnixMilli()))
}

func (dateOf dateIndex) FromObject(row any) (bool, []byte, error) {
	return true, dateKey(dateOf(row.(*order[time.Time]))), nil
}

func (dateIndex) FromArgs(args ...any) ([]byte, error) { return dateKey(args[0].(time.Time)), nil }
