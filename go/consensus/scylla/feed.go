package scylla

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"pinfold/go/state/scyllastate"
)

const (
	cursorFile   = "scylla-cursor"
	pollInterval = 250 * time.Millisecond
	// overlap is read again on each poll, because records arrive late and clocks differ.
	overlap      = 3 * time.Second
	saveInterval = 10 * time.Second
	// minMemory is how long a delivery is remembered at least, to allow for writers with a longer timeout.
	minMemory = 10 * time.Minute
	// maxPending bounds the records that were read but not delivered yet.
	maxPending = 8192
	// concurrency applies to pins and to removals separately, so that slow unpins delay no pin.
	concurrency   = 16
	minRetryDelay = time.Second
	maxRetryDelay = 16 * time.Second
)

// source is the part of scyllastate.ScyllaState that the feed reads.
type source interface {
	Changes(ctx context.Context, from, until time.Time, each func(scyllastate.Change) error) error
	GetVersion(context.Context, api.Cid) (api.Pin, uint64, error)
	ChangeDelay() time.Duration
	Lease() error
}

// deliverFunc applies a pin or its removal to this peer.
type deliverFunc func(ctx context.Context, pin api.Pin, removal bool) error

// feed follows the change records of the state from a position that survives restarts.
//
// Each change has two records, and records are read again after a restart. A record is therefore
// only a hint: the feed reads the pin, and delivers it unless the journal has that version already.
// Different CIDs are delivered concurrently, and the records of one CID in order.
type feed struct {
	source  source
	dir     string
	deliver deliverFunc
	journal *journal

	// Only poll and close use these.
	at, saved time.Time
	seen      map[scyllastate.Change]bool

	room, pinSlots, removalSlots chan struct{} // semaphores
	workers                      sync.WaitGroup
	lastRead                     atomic.Pointer[time.Time]

	mu         sync.Mutex
	pending    map[api.Cid][]scyllastate.Change
	lastLogged time.Time
}

// FollowFromNow makes the peer in dir catch up on all changes after this call, whenever it starts.
func FollowFromNow(dir string) error { return writeCursor(dir, time.Now()) }

// ForgetPosition makes the stopped peer in dir follow changes from its next start, like a new peer.
func ForgetPosition(dir string) error {
	if err := os.Remove(filepath.Join(dir, cursorFile)); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

func readCursor(dir string) (at time.Time, err error) {
	path := filepath.Join(dir, cursorFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		at = time.Now()
		return at, writeCursor(dir, at)
	}
	if err == nil {
		at, err = time.Parse(time.RFC3339, strings.TrimSpace(string(text)))
	}
	if err != nil {
		return at, fmt.Errorf("cannot read the feed position in %s: %w", path, err)
	}
	return at, nil
}

func writeCursor(dir string, at time.Time) error {
	return replaceFile(filepath.Join(dir, cursorFile), []byte(at.UTC().Format(time.RFC3339)+"\n"))
}

func openFeed(src source, dir string, deliver deliverFunc) (*feed, error) {
	at, err := readCursor(dir)
	if err != nil {
		return nil, err
	}
	if time.Since(at) > scyllastate.ChangeRetention {
		logger.Errorf("this peer was down since %s; Kubo may keep pins that were removed over %s ago", at, scyllastate.ChangeRetention)
	}
	delivered, err := openJournal(filepath.Join(dir, journalFile))
	if err != nil {
		return nil, err
	}
	f := &feed{
		source: src, dir: dir, deliver: deliver, journal: delivered, at: at, saved: time.Now(),
		seen: map[scyllastate.Change]bool{}, pending: map[api.Cid][]scyllastate.Change{},
		room:     make(chan struct{}, maxPending),
		pinSlots: make(chan struct{}, concurrency), removalSlots: make(chan struct{}, concurrency),
	}
	f.markRead()
	return f, nil
}

func (f *feed) markRead() { f.lastRead.Store(new(time.Now())) }

// stalledFor returns the time since the feed last read from the database.
func (f *feed) stalledFor() time.Duration { return time.Since(*f.lastRead.Load()) }

// poll starts delivering up to an hour of changes. The deliveries run until ctx ends.
func (f *feed) poll(ctx context.Context) error {
	until := f.at.Add(time.Hour)
	if now := time.Now(); now.Before(until) {
		until = now.Round(0) // records have no monotonic time
	}
	err := f.source.Changes(ctx, f.at.Add(-overlap), until, func(change scyllastate.Change) error {
		if f.seen[change] {
			return nil
		}
		if err := acquire(ctx, f.room); err != nil {
			return err
		}
		f.seen[change] = true
		f.enqueue(ctx, change)
		f.markRead()
		return nil
	})
	if err != nil {
		return err
	}
	f.markRead()
	f.at = until
	maps.DeleteFunc(f.seen, func(c scyllastate.Change, _ bool) bool { return c.At.Before(until.Add(-2 * overlap)) })
	if time.Since(f.saved) < saveInterval {
		return nil
	}
	return f.save()
}

func acquire(ctx context.Context, semaphore chan<- struct{}) error {
	select {
	case semaphore <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// sleep returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

func (f *feed) enqueue(ctx context.Context, change scyllastate.Change) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pending[change.Cid] = append(f.pending[change.Cid], change)
	if len(f.pending[change.Cid]) == 1 {
		f.workers.Go(func() {
			for next, more := change, true; more && f.applyWithRetries(ctx, next); {
				next, more = f.dequeue(next.Cid)
			}
		})
	}
}

// dequeue drops the first record of cid and returns the next one.
func (f *feed) dequeue(cid api.Cid) (next scyllastate.Change, more bool) {
	<-f.room
	f.mu.Lock()
	defer f.mu.Unlock()
	rest := f.pending[cid][1:]
	if len(rest) == 0 {
		delete(f.pending, cid)
		return next, false
	}
	f.pending[cid] = rest
	return rest[0], true
}

// applyWithRetries returns false if ctx ends first.
func (f *feed) applyWithRetries(ctx context.Context, change scyllastate.Change) bool {
	slots := f.pinSlots
	if change.Removal {
		slots = f.removalSlots
	}
	for delay := minRetryDelay; acquire(ctx, slots) == nil; delay = min(2*delay, maxRetryDelay) {
		err := f.apply(ctx, change)
		<-slots
		if err == nil {
			return true
		}
		if ctx.Err() == nil {
			f.logFailure(change.Cid, err)
		}
		if !sleep(ctx, delay) {
			break
		}
	}
	return false
}

func (f *feed) logFailure(cid api.Cid, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.lastLogged) >= saveInterval {
		f.lastLogged = time.Now()
		logger.Errorf("cannot follow the pinset (%d CIDs are waiting): %s: %s", len(f.pending), cid, err)
	}
}

func (f *feed) apply(ctx context.Context, change scyllastate.Change) error {
	pin, version, err := f.source.GetVersion(ctx, change.Cid)
	removed := errors.Is(err, state.ErrNotFound)
	if err != nil && !removed {
		return err
	}
	// If the record contradicts the pin, its write failed or a later change has records of its own.
	if removed != change.Removal || f.journal.has(change.Cid, version) {
		return nil
	}
	// Without the lease, a Pinfold server may be driving this Kubo node.
	if err := f.source.Lease(); err != nil {
		return err
	}
	if removed {
		pin = api.PinCid(change.Cid)
	}
	if err := f.deliver(ctx, pin, removed); err != nil {
		return err
	}
	expiry := time.Now().Add(max(minMemory, 2*f.source.ChangeDelay()))
	f.journal.add(change.Cid, delivery{version, removed, expiry.Unix()})
	return nil
}

// save stores the position before which every record has been delivered.
func (f *feed) save() error {
	f.saved = time.Now()
	position := f.at
	f.mu.Lock()
	for _, changes := range f.pending {
		for _, change := range changes {
			if change.At.Before(position) {
				position = change.At
			}
		}
	}
	f.mu.Unlock()
	if err := f.journal.sync(); err != nil {
		return err
	}
	if err := writeCursor(f.dir, position); err != nil {
		return err
	}
	return f.journal.expire(position)
}

// close waits for the deliveries, whose context must have ended, and saves the position.
func (f *feed) close() error {
	f.workers.Wait()
	return errors.Join(f.save(), f.journal.close())
}
