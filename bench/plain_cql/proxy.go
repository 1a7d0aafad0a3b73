// A proxy between CQL clients and one database node. Its control address takes:
//
//	GET /stats           requests, statements and rows read since the start, by verb and table
//	GET /delay?ms=N      holds every answer back for so long
//	GET /memory?on=1|0   see memory.go

package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

type counts struct{ Requests, Statements, Rows int }

var (
	delay    atomic.Int64
	mu       sync.Mutex // guards what follows, and `memory`
	prepared = map[string]*statement{}
	stats    = map[string]*counts{}
	inMemory bool
)

func count(label string) *counts {
	if stats[label] == nil {
		stats[label] = &counts{}
	}
	return stats[label]
}

func note(items []item) *counts {
	c := count(items[0].name())
	c.Requests++
	for _, it := range items {
		count(it.name()).Statements++
	}
	return c
}

type asked struct {
	counts        *counts
	preparing     string
	hasMetadataID bool
}

func takeAnswer(frame []byte, a asked) {
	if frame[4] == 0 {
		count(fmt.Sprintf("ERROR %x", frame[9:13])).Requests++
	}
	if frame[4] != opResult {
		return
	}
	w := wire(frame[9:])
	if frame[1]&8 != 0 { // warnings
		for range w.short() {
			w.str()
		}
	}
	if frame[1]&4 != 0 { // a custom payload, such as the replicas of a tablet
		for range w.short() {
			w.str()
			w.bytes()
		}
	}
	switch kind := w.int(); {
	case kind == 2 && a.counts != nil:
		flags, n := w.int(), w.int()
		if flags&2 != 0 {
			w.bytes()
		}
		if flags&8 != 0 { // a new metadata id
			w.str()
		}
		w.columns(flags, n)
		a.counts.Rows += w.int()
	case kind == 4:
		s, id := describe(a.preparing), string(w.str())
		if a.hasMetadataID {
			w.str()
		}
		flags, n := w.int(), w.int()
		w.take(2 * w.int())
		s.markers, s.metadata = w.columns(flags, n), bytes.Clone(w)
		s.selected = w.columns(w.int(), w.int())
		prepared[id] = s
	}
}

type answer struct {
	at    time.Time
	frame []byte
}

func serve(client net.Conn, node string) {
	defer client.Close()
	db, err := net.Dial("tcp", node)
	if err != nil {
		return
	}
	defer db.Close()
	open, answers, done := map[uint16]asked{}, make(chan answer, 1<<16), make(chan struct{})
	defer close(done)
	later := func(frame []byte) { answers <- answer{time.Now().Add(time.Duration(delay.Load())), frame} }
	go func() {
		for w := bufio.NewWriterSize(client, 1<<16); ; {
			select {
			case <-done:
				return
			case a := <-answers:
				if wait := time.Until(a.at); wait > 0 {
					w.Flush()
					time.Sleep(wait)
				}
				if w.Write(a.frame); len(answers) == 0 {
					w.Flush()
				}
			}
		}
	}()
	go func() {
		defer client.Close()
		r := bufio.NewReaderSize(db, 1<<16)
		for frame := readFrame(r); frame != nil; frame = readFrame(r) {
			mu.Lock()
			takeAnswer(frame, open[be.Uint16(frame[2:])])
			mu.Unlock()
			later(frame)
		}
	}()
	r, w := bufio.NewReaderSize(client, 1<<16), bufio.NewWriterSize(db, 1<<16)
	hasMetadataID := false
	for frame := readFrame(r); frame != nil; frame = readFrame(r) {
		if frame[4] == opStartup {
			hasMetadataID = bytes.Contains(frame, []byte(metadataIDOption))
		}
		a := asked{hasMetadataID: hasMetadataID}
		var body []byte
		mu.Lock()
		if frame[4] == opPrepare {
			text := wire(frame[9:])
			a.preparing = string(text.bytes())
		} else if items := itemsOf(frame, hasMetadataID); len(items) > 0 {
			if a.counts = note(items); inMemory {
				body = fromMemory(items, a.counts)
			}
		}
		open[be.Uint16(frame[2:])] = a
		mu.Unlock()
		if body != nil {
			later(append(be.AppendUint32([]byte{0x84, 0, frame[2], frame[3], opResult}, uint32(len(body))), body...))
		} else {
			w.Write(frame)
		}
		if r.Buffered() == 0 {
			w.Flush()
		}
	}
}

func runProxy(listen, node, control string) {
	listener, err := net.Listen("tcp", listen)
	check(err)
	route := func(path string, act func(r *http.Request)) {
		http.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
			mu.Lock()
			defer mu.Unlock()
			act(r)
			check(json.NewEncoder(w).Encode(stats))
		})
	}
	route("/stats", func(*http.Request) {})
	route("/delay", func(r *http.Request) { delay.Store(int64(number(r.FormValue("ms"))) * int64(time.Millisecond)) })
	route("/memory", func(r *http.Request) { inMemory = r.FormValue("on") == "1"; clear(memory) })
	go func() { check(http.ListenAndServe(control, nil)) }()
	for {
		client, err := listener.Accept()
		check(err)
		go serve(client, node)
	}
}
