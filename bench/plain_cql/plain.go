// The plain design: gocql, with one prepared statement for each row, and no care for crashes or races.
// It reads lines "OPERATION COUNT COPIES", and answers each in JSON. The operations of a service are pin and delete,
// and those of an ipfs-cluster state are add, get, has and rm. Only pin and add use new CIDs.

package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gocql/gocql"
)

var tables = []string{
	`state (mh_prefix smallint, cid_bin blob, pin blob, updated_at timestamp, PRIMARY KEY (mh_prefix, cid_bin))`,
	`pins (mh_prefix smallint, cid_bin blob, request_id blob, owner text, name text, pin_type tinyint, rf tinyint, created_at timestamp,
		PRIMARY KEY (mh_prefix, cid_bin, request_id))`,
	`pins_by_owner (owner text, day int, request_id blob, cid_bin blob, name text, created_at timestamp, PRIMARY KEY ((owner, day), request_id))`,
	`dedup (op_id blob PRIMARY KEY, request_id blob, ts timestamp)`,
	`placements (mh_prefix smallint, cid_bin blob, peer text, desired boolean, state tinyint, size bigint, updated_at timestamp,
		PRIMARY KEY (mh_prefix, cid_bin, peer))`,
	`peer_pins (peer text, mh_prefix smallint, cid_bin blob, state tinyint, last_seen timestamp, PRIMARY KEY ((peer, mh_prefix), cid_bin))`,
	`usage (owner text, hour int, shard tinyint, id timeuuid, cid_bin blob, bytes bigint, copies tinyint, PRIMARY KEY ((owner, hour, shard), id))`,
	`audit (hour int, shard tinyint, id timeuuid, owner text, body text, PRIMARY KEY ((hour, shard), id))`,
}

const owner = "admin"

type plain struct{ *gocql.Session }

func openPlain(host string, port int, keyspace string) plain {
	c := gocql.NewCluster(host)
	c.Port, c.ProtoVersion, c.NumConns, c.Consistency, c.Timeout = port, 4, 1, gocql.Quorum, 30*time.Second
	s, err := c.CreateSession()
	check(err)
	check(s.Query("CREATE KEYSPACE IF NOT EXISTS " + keyspace + " WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': 1}").Exec())
	for _, t := range tables {
		check(s.Query("CREATE TABLE IF NOT EXISTS " + keyspace + "." + t).Exec())
	}
	s.Close()
	c.Keyspace, c.PoolConfig.HostSelectionPolicy = keyspace, gocql.TokenAwareHostPolicy(gocql.RoundRobinHostPolicy())
	s, err = c.CreateSession()
	check(err)
	return plain{s}
}

func prefix(c cid) int16 { return int16(be.Uint16(c[len(c)-2:])) }

func (p plain) exec(text string, values ...any) error {
	return p.Query(text, values...).Exec()
}

// The statements of one step run concurrently, and nothing is read back.
type step [][]any

func (p plain) steps(steps ...step) error {
	for _, s := range steps {
		errs := make([]error, len(s))
		var wg sync.WaitGroup
		for i, q := range s {
			wg.Go(func() { errs[i] = p.exec(q[0].(string), q[1:]...) })
		}
		wg.Wait()
		if err := errors.Join(errs...); err != nil {
			return err
		}
	}
	return nil
}

var day = int(time.Now().Unix() / 86400)

func idOf(c cid) []byte { return c[4:20] }
func peerOf(k int) string {
	return "12D3KooWGHTKzeT4KaLGLrbKKyT8zKrBPXAUBRzCAN6ZMDMo4M6" + strconv.Itoa(k+1)
}

func auditRow(c cid, action string, now time.Time) []any {
	body := fmt.Sprintf(`{"time":%d,"action":%q,"decision":"granted","outcome":"ok","method":"key","subject":"key:C9khPo7G2z3R","address":"127.0.0.1","target":"%x %s"}`,
		now.UnixMicro(), action, idOf(c), c)
	return []any{`INSERT INTO audit (hour, shard, id, owner, body) VALUES (?, ?, ?, ?, ?)`, now.Unix() / 3600, prefix(c) & 15, gocql.TimeUUID(), owner, body}
}

func usageRow(c cid, bytes, copies int, now time.Time) []any {
	return []any{`INSERT INTO usage (owner, hour, shard, id, cid_bin, bytes, copies) VALUES (?, ?, ?, ?, ?, ?, ?)`,
		owner, now.Unix() / 3600, prefix(c) & 3, gocql.TimeUUID(), []byte(c), bytes, copies}
}

// life has the statements of a pin from its acceptance until it is pinned.
func (p plain) life(c cid, name string, copies int) error {
	now := time.Now()
	pre, key, id := prefix(c), []byte(c), idOf(c)
	accept := step{
		{`INSERT INTO pins (mh_prefix, cid_bin, request_id, owner, name, pin_type, rf, created_at) VALUES (?, ?, ?, ?, ?, ?, ?, ?)`, pre, key, id, owner, name, 1, copies, now},
		{`INSERT INTO pins_by_owner (owner, day, request_id, cid_bin, name, created_at) VALUES (?, ?, ?, ?, ?, ?)`, owner, day, id, key, name, now},
		{`INSERT INTO dedup (op_id, request_id, ts) VALUES (?, ?, ?) USING TTL 604800`, key[4:20], id, now},
		auditRow(c, "pins:write", now),
	}
	plan, report := step{}, step{usageRow(c, 1000, copies, now)}
	for k := range copies {
		plan = append(plan,
			[]any{`UPDATE placements SET desired = ?, updated_at = ? WHERE mh_prefix = ? AND cid_bin = ? AND peer = ?`, true, now, pre, key, peerOf(k)},
			[]any{`INSERT INTO peer_pins (peer, mh_prefix, cid_bin, state, last_seen) VALUES (?, ?, ?, ?, ?)`, peerOf(k), pre >> 4, key, 0, now})
		report = append(report,
			[]any{`UPDATE placements SET state = ?, size = ?, updated_at = ? WHERE mh_prefix = ? AND cid_bin = ? AND peer = ?`, 2, 1000, now, pre, key, peerOf(k)})
	}
	return p.steps(accept, plan, report)
}

func (p plain) find(id []byte) (key []byte, err error) {
	var name string
	var at time.Time
	err = p.Query(`SELECT cid_bin, name, created_at FROM pins_by_owner WHERE owner = ? AND day = ? AND request_id = ?`, owner, day, id).Scan(&key, &name, &at)
	return key, err
}

func (p plain) drop(c cid) error {
	key, err := p.find(idOf(c))
	if err != nil {
		return err
	}
	pre, now := prefix(c), time.Now()
	return p.steps(step{
		{`DELETE FROM pins WHERE mh_prefix = ? AND cid_bin = ? AND request_id = ?`, pre, key, idOf(c)},
		{`DELETE FROM pins_by_owner WHERE owner = ? AND day = ? AND request_id = ?`, owner, day, idOf(c)},
		auditRow(c, "pins:delete", now), usageRow(c, -1000, 0, now),
	}, step{
		{`UPDATE placements SET desired = ?, updated_at = ? WHERE mh_prefix = ? AND cid_bin = ? AND peer = ?`, false, now, pre, key, peerOf(0)},
	}, step{
		{`DELETE FROM placements WHERE mh_prefix = ? AND cid_bin = ? AND peer = ?`, pre, key, peerOf(0)},
		{`DELETE FROM peer_pins WHERE peer = ? AND mh_prefix = ? AND cid_bin = ?`, peerOf(0), pre >> 4, key},
	})
}

// pinBytes is about the size of a serialized ipfs-cluster pin with a name.
const pinBytes = 70

func (p plain) apply(operation string, c cid, name string, copies int) error {
	const where = ` FROM state WHERE mh_prefix = ? AND cid_bin = ?`
	pre, key := prefix(c), []byte(c)
	switch operation {
	case "pin":
		return p.life(c, name, copies)
	case "delete":
		return p.drop(c)
	case "add":
		return p.exec(`INSERT INTO state (mh_prefix, cid_bin, pin, updated_at) VALUES (?, ?, ?, ?)`, pre, key, make([]byte, pinBytes), time.Now())
	case "get":
		return p.Query(`SELECT pin`+where, pre, key).Scan(new([]byte))
	case "has":
		return p.Query(`SELECT updated_at`+where, pre, key).Scan(new(time.Time))
	case "rm":
		return p.exec(`DELETE`+where, pre, key)
	}
	return fmt.Errorf("unknown operation %q", operation)
}

func runPlain(host string, port int, keyspace string) {
	var cids []cid
	p := openPlain(host, port, keyspace)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		operation, n, copies := words[0], number(words[1]), number(words[2])
		if operation == "pin" || operation == "add" {
			cids = make([]cid, n)
			for i := range cids {
				cids[i] = newCid()
			}
		}
		run(n, time.Hour, func(i int) error { return p.apply(operation, cids[i], "x"+strconv.Itoa(i), copies) })
	}
}
