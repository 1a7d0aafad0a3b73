// The parts of the CQL protocol, version 4 without compression, that the proxy reads.

package main

import (
	"bufio"
	"encoding/binary"
	"io"
	"regexp"
	"slices"
	"strings"
)

const opStartup, opQuery, opResult, opPrepare, opExecute, opBatch = 1, 7, 8, 9, 10, 13

// A client that starts with this option of ScyllaDB has a second id for each prepared statement.
const metadataIDOption = "SCYLLA_USE_METADATA_ID"

var be = binary.BigEndian

type statement struct {
	verb, table, label string
	markers, selected  []string
	metadata           []byte // of its rows
	ranged             bool
}

type wire []byte

func (w *wire) take(n int) []byte { b := (*w)[:n:n]; *w = (*w)[n:]; return b }
func (w *wire) short() int        { return int(be.Uint16(w.take(2))) }
func (w *wire) int() int          { return int(int32(be.Uint32(w.take(4)))) }
func (w *wire) str() []byte       { return w.take(w.short()) }
func (w *wire) bytes() []byte     { return w.take(max(w.int(), 0)) }

// values returns each value with its length in front.
func (w *wire) values() [][]byte {
	out := make([][]byte, w.short())
	for i := range out {
		out[i] = w.take(4 + max(int(int32(be.Uint32(*w))), 0))
	}
	return out
}

func (w *wire) skipType() {
	switch w.short() {
	case 0:
		w.str()
	case 0x20, 0x22:
		w.skipType()
	case 0x21:
		w.skipType()
		w.skipType()
	case 0x31:
		for range w.short() {
			w.skipType()
		}
	}
}

func (w *wire) columns(flags, n int) (names []string) {
	if flags&4 != 0 {
		return nil
	}
	if flags&1 != 0 {
		w.str()
		w.str()
	}
	for range n {
		if flags&1 == 0 {
			w.str()
			w.str()
		}
		names = append(names, string(w.str()))
		w.skipType()
	}
	return names
}

var tableOf = regexp.MustCompile(`(?:FROM|INTO|UPDATE) +(?:\w+\.)?(\w+)`)

func describe(text string) *statement {
	s := &statement{verb: strings.Fields(text)[0], ranged: strings.Contains(text, "token(")}
	if m := tableOf.FindStringSubmatch(text); m != nil {
		s.table = strings.TrimSuffix(m[1], "_v5")
	}
	s.label = s.verb + " " + s.table
	switch {
	case s.verb != "CREATE" && strings.Contains(text, " IF "):
		s.label = "LWT " + s.table
	case s.ranged:
		s.label = "SCAN " + s.table
	case s.verb == "UPDATE" && strings.Contains(text, `"stamp"`):
		s.label += " observed"
	}
	return s
}

type item struct {
	*statement
	values [][]byte
}

func (it item) name() string {
	if it.table == "event_log" && !it.ranged && len(it.values) > 1 {
		stream, _, _ := strings.Cut(strings.Replace(string(it.values[1][4:]), "@", "/", 1), "/")
		return it.label + " " + stream
	}
	return it.label
}

func itemsOf(frame []byte, hasMetadataID bool) (items []item) {
	w := wire(frame[9:])
	switch frame[4] {
	case opQuery:
		return []item{{statement: describe(string(w.bytes()))}}
	case opExecute:
		it := item{statement: prepared[string(w.str())]}
		if hasMetadataID {
			w.str()
		}
		if w.take(3)[2]&1 != 0 {
			it.values = w.values()
		}
		items = append(items, it)
	case opBatch:
		w.take(1)
		for range w.short() {
			w.take(1) // all are prepared
			items = append(items, item{prepared[string(w.str())], w.values()})
		}
	}
	return slices.DeleteFunc(items, func(it item) bool { return it.statement == nil })
}

func readFrame(r *bufio.Reader) []byte {
	head, err := r.Peek(9)
	if err != nil {
		return nil
	}
	frame := make([]byte, 9+be.Uint32(head[5:]))
	if _, err := io.ReadFull(r, frame); err != nil {
		return nil
	}
	return frame
}
