// One node of dqlite, with in-process callers and the write workloads of nodes/sqlWorkload.ts.
//
//	program <id> <directory> <port,port,port> <setup statement>...
//
// Node 1 founds the cluster, signals readiness once all nodes vote, and then serves requests: see Bursts.ts.
// dqlite allows one write transaction at a time, so the callers queue for one connection instead of retrying.
package main

import (
	"bufio"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/canonical/go-dqlite/app"
	"github.com/canonical/go-dqlite/client"
)

// The row counts of nodes/sqlSchema.ts.
const accounts, products = 1000, 10_000

var ctx = context.Background()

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

// database prepares each statement once.
type database struct {
	connection *sql.Conn
	prepared   map[string]*sql.Stmt
}

func (d database) statement(text string) *sql.Stmt {
	if d.prepared[text] == nil {
		d.prepared[text] = must(d.connection.PrepareContext(ctx, text))
	}
	return d.prepared[text]
}

func (d database) exec(text string, values ...any) sql.Result {
	return must(d.statement(text).Exec(values...))
}

// sum adds up the rows of a query with one column.
func (d database) sum(text string, values ...any) (total int) {
	rows := must(d.statement(text).Query(values...))
	for rows.Next() {
		var value int
		check(rows.Scan(&value))
		total += value
	}
	check(rows.Err())
	return total
}

func (d database) insert() {
	d.exec("INSERT INTO items (name, amount) VALUES ('an item', ?)", rand.Intn(accounts))
}

func (d database) transfer() {
	from, to := rand.Intn(accounts), rand.Intn(accounts)
	d.exec("BEGIN")
	balance := d.sum("SELECT balance FROM accounts WHERE id = ?", from)
	d.exec("UPDATE accounts SET balance = ? WHERE id = ?", balance-1, from)
	d.exec("UPDATE accounts SET balance = balance + 1, credits = credits + 1 WHERE id = ?", to)
	d.exec("COMMIT")
}

func (d database) order() {
	account, one, two := rand.Intn(accounts), rand.Intn(products/2), products/2+rand.Intn(products/2)
	d.exec("BEGIN")
	d.sum("SELECT balance FROM accounts WHERE id = ?", account)
	total := d.sum("SELECT price FROM products WHERE id IN (?, ?)", one, two)
	id := must(d.exec("INSERT INTO orders (account, total) VALUES (?, ?)", account, total).LastInsertId())
	d.exec("INSERT INTO lines (parent, product) VALUES (?, ?), (?, ?)", id, one, id, two)
	d.exec("UPDATE products SET sold = sold + 1 WHERE id IN (?, ?)", one, two)
	d.exec("COMMIT")
}

func start(id int, directory string, ports []string) *app.App {
	options := []app.Option{app.WithAddress("127.0.0.1:" + ports[id-1]), app.WithRolesAdjustmentFrequency(2 * time.Second)}
	if id > 1 {
		options = append(options, app.WithCluster([]string{"127.0.0.1:" + ports[0]}))
	}
	node := must(app.New(directory, options...))
	check(node.Ready(ctx))
	return node
}

// leadsVoters reports whether this node is the leader of `count` voters.
func leadsVoters(node *app.App, count int) bool {
	leader := must(node.Leader(ctx))
	defer leader.Close()
	for _, member := range must(leader.Cluster(ctx)) {
		if member.Role == client.Voter {
			count--
		}
	}
	return count == 0 && must(leader.Leader(ctx)).Address == node.Address()
}

// measure runs one burst. The first quarter is a warm-up.
func measure(work func(), callers int, length time.Duration) {
	begin := time.Now().Add(length / 4)
	end := begin.Add(length)
	var latencies []int64
	var group sync.WaitGroup
	calls, turn := 0, make(chan bool, 1)
	for caller := 0; caller < callers; caller++ {
		group.Go(func() {
			for now := time.Now(); now.Before(end); {
				sent := now
				turn <- true
				work()
				calls++
				if now = time.Now(); !now.Before(begin) && now.Before(end) {
					latencies = append(latencies, now.Sub(sent).Microseconds())
				}
				<-turn
			}
		})
	}
	group.Wait()
	slices.Sort(latencies)
	count := len(latencies)
	if count == 0 {
		latencies = []int64{0}
	}
	fmt.Printf("{\"clients\":%d,\"operations\":%d,\"all\":%d,\"seconds\":%.3f,\"p50\":%d,\"p99\":%d}\n",
		callers, count, calls, length.Seconds(), latencies[count/2], latencies[count*99/100])
}

func main() {
	id, ports := must(strconv.Atoi(os.Args[1])), strings.Split(os.Args[3], ",")
	node := start(id, os.Args[2], ports)
	if id > 1 {
		select {}
	}
	for !leadsVoters(node, len(ports)) {
		time.Sleep(100 * time.Millisecond)
	}
	d := database{must(must(node.Open(ctx, "app")).Conn(ctx)), map[string]*sql.Stmt{}}
	d.exec("PRAGMA foreign_keys = ON")
	for _, statement := range os.Args[4:] {
		d.exec(statement)
	}
	works := map[string]func(){"inserts": d.insert, "transfers": d.transfer, "orders": d.order}
	fmt.Println(`{"isReady":true}`)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if query, isCount := strings.CutPrefix(lines.Text(), "count "); isCount {
			if !leadsVoters(node, len(ports)) {
				check(errors.New("the leader or the voters changed during the run"))
			}
			fmt.Printf("{\"operations\":%d}\n", d.sum(query))
			continue
		}
		var work string
		var callers, milliseconds int
		must(fmt.Sscan(lines.Text(), &work, &callers, &milliseconds))
		measure(works[work], callers, time.Duration(milliseconds)*time.Millisecond)
	}
}
