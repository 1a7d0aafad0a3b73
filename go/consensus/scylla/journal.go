package scylla

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
)

const journalFile = "scylla-delivered"

// journal remembers which version of a CID was delivered last, for as long as the feed can still
// read a record of that change. Its file has one line "CID VERSION REMOVAL EXPIRY CLEARED" per delivery.
type journal struct {
	mu      sync.Mutex
	path    string
	file    *os.File
	lines   int
	damaged bool // a write failed, so the file must be rewritten
	entries map[api.Cid]delivery
}

type delivery struct {
	version uint64
	removal bool
	expiry  int64  // a feed position, in seconds since 1970
	cleared bool   // the node has no recursive pin of the CID from an earlier version
	cause   uint64 // the ID of the record that led to it; not stored
}

func (d delivery) appendLine(out []byte, cid api.Cid) []byte {
	return fmt.Appendf(out, "%s %d %t %d %t\n", cid, d.version, d.removal, d.expiry, d.cleared)
}

func openJournal(path string) (*journal, error) {
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	j := &journal{path: path, entries: map[api.Cid]delivery{}}
	for line := range strings.Lines(string(text)) {
		var name string
		var d delivery
		_, err := fmt.Sscan(line, &name, &d.version, &d.removal, &d.expiry, &d.cleared)
		// A power failure can leave a torn line, which costs one repeated delivery.
		if cid, bad := api.DecodeCid(name); err == nil && bad == nil && strings.HasSuffix(line, "\n") {
			j.entries[cid] = d
		}
	}
	return j, j.rewrite()
}

func (j *journal) last(cid api.Cid) (d delivery, ok bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	d, ok = j.entries[cid]
	return d, ok
}

// add records a delivery. It survives the process at once, and the machine after sync.
func (j *journal) add(cid api.Cid, d delivery) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries[cid] = d
	j.lines++
	if _, err := j.file.Write(d.appendLine(nil, cid)); err != nil {
		j.damaged = true
	}
}

func (j *journal) sync() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.damaged {
		return j.rewrite()
	}
	return j.file.Sync()
}

// expire forgets the deliveries whose records all lie before position.
func (j *journal) expire(position time.Time) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	maps.DeleteFunc(j.entries, func(_ api.Cid, d delivery) bool { return d.expiry < position.Unix() })
	if j.lines <= 2*len(j.entries) {
		return nil
	}
	return j.rewrite()
}

func (j *journal) rewrite() error {
	var text []byte
	for cid, d := range j.entries {
		text = d.appendLine(text, cid)
	}
	j.damaged = true
	if err := replaceFile(j.path, text); err != nil {
		return err
	}
	file, err := os.OpenFile(j.path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	if j.file != nil {
		j.file.Close() // it has been replaced, so its errors do not matter
	}
	j.file, j.lines, j.damaged = file, len(j.entries), false
	return nil
}

func (j *journal) close() error { return j.file.Close() }

// replaceFile atomically replaces the content of a file.
func replaceFile(path string, content []byte) error {
	file, err := os.Create(path + ".new")
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), path)
}
