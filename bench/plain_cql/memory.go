// Answers the writes and point reads of Pinfold's per-pin tables from memory, so that only its delay is left of the
// database. Range reads then find nothing, so runs must be short.

package main

import (
	"slices"
	"strings"
)

// keys lists the key columns of the tables that are kept; the first `prefix` of them are in each point read.
var keys = map[string]struct {
	prefix  int
	columns []string
}{
	"pins_by_cid":       {1, []string{"cid", "owner", "request_id", "rev"}},
	"placements_by_cid": {1, []string{"cid", "peer_no"}},
	"owner_pins":        {1, []string{"request_id"}},
	"owner_totals":      {2, []string{"place", "owner", "writer", "status"}},
}
var dropped = map[string]bool{"wake": true, "event_log": true, "tags_index": true, "pins_by_peer": true, "peer_open": true}

type row struct {
	key   string
	items []item // the last write of each group of columns
}

var memory = map[string][]*row{}

func (it item) value(column string) []byte {
	if i := slices.Index(it.markers, column); i >= 0 {
		return it.values[i]
	}
	return nil
}

func (it item) key(columns []string) (key string, ok bool) {
	b := []byte(it.table)
	for _, c := range columns {
		v := it.value(c)
		if v == nil {
			return string(b), false
		}
		b = append(b, v...)
	}
	return string(b), true
}

// fromMemory returns the body of the answer, or nil if the database must give it.
func fromMemory(items []item, c *counts) []byte {
	first := items[0]
	k, isKept := keys[first.table]
	if first.ranged && first.table == "wake" {
		return append(append([]byte{0, 0, 0, 2}, first.metadata...), 0, 0, 0, 0)
	}
	if first.ranged || len(first.markers) == 0 || !isKept && (!dropped[first.table] || first.verb == "SELECT") {
		return nil
	}
	if first.verb == "SELECT" {
		prefix, ok := first.key(k.columns[:k.prefix])
		if !ok {
			return nil
		}
		wanted, _ := first.key(k.columns)
		var cells []byte
		n := 0
		for _, r := range memory[prefix] {
			if !strings.HasPrefix(r.key, wanted) {
				continue
			}
			n++
			for _, column := range first.selected {
				cell := []byte{255, 255, 255, 255}
				for _, it := range r.items {
					if v := it.value(column); v != nil && int32(be.Uint32(v)) >= 0 {
						cell = v
					}
				}
				cells = append(cells, cell...)
			}
		}
		c.Rows += n
		return append(be.AppendUint32(append([]byte{0, 0, 0, 2}, first.metadata...), uint32(n)), cells...)
	}
	for _, it := range items {
		k, isKept := keys[it.table]
		if !isKept {
			continue
		}
		prefix, _ := it.key(k.columns[:k.prefix])
		key, _ := it.key(k.columns)
		rows := memory[prefix]
		i, found := slices.BinarySearchFunc(rows, key, func(r *row, key string) int { return strings.Compare(r.key, key) })
		if it.verb == "DELETE" {
			if found {
				memory[prefix] = slices.Delete(rows, i, i+1)
			}
			continue
		}
		if !found {
			rows = slices.Insert(rows, i, &row{key: key})
			memory[prefix] = rows
		}
		rows[i].items = append(slices.DeleteFunc(rows[i].items, func(old item) bool { return old.label == it.label }), it)
	}
	return []byte{0, 0, 0, 1}
}
