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
	"github.com/libp2p/go-libp2p/core/peer"

	"pinfold/go/state/scyllastate"
)

const (
	cursorFile   = "scylla-cursor"
	pollInterval = 250 * time.Millisecond
	// overlap is how long after its date a record may arrive, because writes take time and clocks differ.
	overlap = 3 * time.Second
	// usualDelay is the part of the overlap that each poll reads again. The records that are older
	// than the overlap are read a last time once in each settleInterval.
	usualDelay     = pollInterval
	settleInterval = time.Second
	saveInterval   = 10 * time.Second
	// minMemory is how long a delivery is remembered at least, to allow for writers with a longer timeout.
	minMemory = 10 * time.Minute
	// maxPending bounds the records that were read but not delivered yet.
	maxPending = 8192
	// maxUnpins bounds the CIDs that wait for an unpin, so that they leave room for pins. Further
	// records that need an unpin are dropped, and catchUp reads them again.
	maxUnpins = 512
	// upgradeReplay is how much a peer without a journal read again at each start, because its
	// position did not wait for the tracker's queue.
	upgradeReplay = 10 * time.Minute
	// concurrency applies to pins and to unpins separately, so that slow unpins delay no pin.
	concurrency   = 16
	minRetryDelay = time.Second
	maxRetryDelay = 16 * time.Second
)

// source is the part of scyllastate.ScyllaState that the feed reads.
type source interface {
	ChangesWithIDs(ctx context.Context, from, until time.Time, each func(scyllastate.Change, uint64) error) error
	GetVersion(context.Context, api.Cid) (api.Pin, uint64, error)
	ChangeDelay() time.Duration
	Lease() error
}

// deliverFunc applies a pin or its removal to this peer. If a removal comes with a pin that does not
// hold the whole DAG, that pin has taken the removed one's place.
type deliverFunc func(ctx context.Context, pin api.Pin, removal bool) error

// feed follows the change records of the state from a position that survives restarts.
//
// Each change has two records, and records are read again after a restart. A record is therefore
// only a hint: the feed reads the pin, and delivers it unless the journal has that version already.
// Different CIDs are delivered concurrently, and the records of one CID in turn.
type feed struct {
	self    peer.ID
	source  source
	dir     string
	deliver deliverFunc
	journal *journal

	// Only poll and close use these.
	at      time.Time // the end of the last poll
	settled time.Time // no unread record is dated before this
	saved   time.Time
	seen    map[scyllastate.Change]bool

	room, catchUpRoom, unpinRoom, pinSlots, unpinSlots chan struct{} // semaphores
	workers                                            sync.WaitGroup
	lastRead                                           atomic.Pointer[time.Time]

	mu                 sync.Mutex
	pending            map[api.Cid][]record
	dropped, rereading interval // of the records that catchUp will read, and is reading
	lastFailure        error    // of a delivery
	lastLogged         time.Time
}

// record is a change record that holds a place in room.
type record struct {
	scyllastate.Change
	id   uint64 // as in ChangesWithIDs
	room chan struct{}
}

// interval is empty if it is the zero value.
type interval struct{ from, until time.Time }

func (i *interval) include(at time.Time) {
	if i.from.IsZero() || at.Before(i.from) {
		i.from = at
	}
	if at.After(i.until) {
		i.until = at
	}
}

// FollowFromNow makes the peer in dir catch up on all changes after this call, whenever it starts.
func FollowFromNow(dir string) error {
	file, err := os.OpenFile(filepath.Join(dir, journalFile), os.O_CREATE, 0o666)
	if err != nil {
		return err
	}
	return errors.Join(file.Close(), writeCursor(dir, time.Now()))
}

// HasPosition reports whether the peer in dir has a position in the change feed.
func HasPosition(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, cursorFile))
	return err == nil
}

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
		return at, FollowFromNow(dir)
	}
	if err == nil {
		at, err = time.Parse(time.RFC3339, strings.TrimSpace(string(text)))
	}
	if err != nil {
		return at, fmt.Errorf("cannot read the feed position in %s: %w", path, err)
	}
	if _, err := os.Stat(filepath.Join(dir, journalFile)); errors.Is(err, os.ErrNotExist) {
		at = at.Add(-upgradeReplay)
		return at, writeCursor(dir, at)
	}
	return at, nil
}

func writeCursor(dir string, at time.Time) error {
	return replaceFile(filepath.Join(dir, cursorFile), []byte(at.UTC().Format(time.RFC3339)+"\n"))
}

func openFeed(self peer.ID, src source, dir string, deliver deliverFunc) (*feed, error) {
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
		self: self, source: src, dir: dir, deliver: deliver, journal: delivered, at: at, settled: at.Add(-overlap), saved: time.Now(),
		seen: map[scyllastate.Change]bool{}, pending: map[api.Cid][]record{},
		room: make(chan struct{}, maxPending), catchUpRoom: make(chan struct{}, maxUnpins), unpinRoom: make(chan struct{}, maxUnpins),
		pinSlots: make(chan struct{}, concurrency), unpinSlots: make(chan struct{}, concurrency),
	}
	f.markRead()
	return f, nil
}

func (f *feed) markRead() { f.lastRead.Store(new(time.Now())) }

// health returns the reason why the feed has read nothing for maxStall, or nil.
func (f *feed) health() error {
	stalled := time.Since(*f.lastRead.Load())
	if stalled <= maxStall {
		return nil
	}
	if len(f.room) < maxPending {
		return fmt.Errorf("this peer has not read the pinset's changes from the database for %s", stalled.Round(time.Second))
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return errors.Join(fmt.Errorf("this peer has delivered none of %d waiting changes for %s", maxPending, stalled.Round(time.Second)), f.lastFailure)
}

// nextReads returns the intervals that a poll reads, the last of which ends at the new value of at,
// and the new value of settled.
func nextReads(at, settled, now time.Time) (reads []interval, nextSettled time.Time) {
	fresh := interval{from: at.Add(-usualDelay), until: earlier(at.Add(time.Hour), now)}
	complete := fresh.until.Add(-overlap)
	switch {
	case complete.Sub(settled) < settleInterval:
		return []interval{fresh}, earlier(settled, complete) // the clock may have been set back a little
	case complete.Before(fresh.from):
		return []interval{{from: settled, until: complete}, fresh}, complete
	}
	return []interval{{from: settled, until: fresh.until}}, complete
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// poll starts delivering up to an hour of changes. The deliveries run until ctx ends.
func (f *feed) poll(ctx context.Context) error {
	reads, settled := nextReads(f.at, f.settled, time.Now().Round(0)) // records have no monotonic time
	// The lease also vouches for the clock, whose jump would move the position past unwritten changes.
	if err := f.source.Lease(); err != nil {
		return err
	}
	take := func(change scyllastate.Change, id uint64) error {
		if f.seen[change] {
			return nil
		}
		if err := f.enqueue(ctx, record{Change: change, id: id, room: f.room}); err != nil {
			return err
		}
		f.seen[change] = true
		f.markRead()
		return nil
	}
	for _, read := range reads {
		if err := f.source.ChangesWithIDs(ctx, read.from, read.until, take); err != nil {
			return err
		}
	}
	f.markRead()
	f.at, f.settled = reads[len(reads)-1].until, settled
	maps.DeleteFunc(f.seen, func(c scyllastate.Change, _ bool) bool { return c.At.Before(settled) })
	if time.Since(f.saved) < saveInterval {
		return nil
	}
	return f.save()
}

// catchUp reads the records that were dropped. It waits for their unpins, which poll must not do.
func (f *feed) catchUp(ctx context.Context) error {
	f.mu.Lock()
	if f.rereading.from.IsZero() {
		f.rereading, f.dropped = f.dropped, interval{}
	}
	todo := f.rereading
	f.mu.Unlock()
	if todo.from.IsZero() {
		return nil
	}
	err := f.source.ChangesWithIDs(ctx, todo.from, todo.until, func(change scyllastate.Change, id uint64) error {
		return f.enqueue(ctx, record{Change: change, id: id, room: f.catchUpRoom})
	})
	if err == nil {
		f.mu.Lock()
		f.rereading = interval{}
		f.mu.Unlock()
	}
	return err
}

func tryAcquire(semaphore chan<- struct{}) bool {
	select {
	case semaphore <- struct{}{}:
		return true
	default:
		return false
	}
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

func (f *feed) enqueue(ctx context.Context, r record) error {
	if err := acquire(ctx, r.room); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pending[r.Cid] = append(f.pending[r.Cid], r)
	if len(f.pending[r.Cid]) == 1 {
		f.workers.Go(func() {
			for next, more := r, true; more && f.handle(ctx, next); {
				next, more = f.dequeue(next)
			}
		})
	}
	return nil
}

// dequeue drops the first record of a CID and returns the next one.
func (f *feed) dequeue(first record) (next record, more bool) {
	<-first.room
	f.mu.Lock()
	defer f.mu.Unlock()
	rest := f.pending[first.Cid][1:]
	if len(rest) == 0 {
		delete(f.pending, first.Cid)
		return next, false
	}
	f.pending[first.Cid] = rest
	return rest[0], true
}

// handle delivers a record or leaves it to catchUp. It returns false if ctx ends first.
func (f *feed) handle(ctx context.Context, r record) bool {
	var s step
	var planned time.Time
	plan := func() (err error) {
		planned = time.Now()
		s, err = f.plan(ctx, r)
		return err
	}
	ok := f.retry(ctx, r.Cid, f.pinSlots, func() error {
		if err := plan(); err != nil || s.unpins(f.self) {
			return err
		}
		return f.apply(ctx, s)
	})
	if !ok || !s.unpins(f.self) {
		return ok
	}
	if r.room != f.catchUpRoom {
		if !tryAcquire(f.unpinRoom) {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.dropped.include(r.At)
			return true
		}
		defer func() { <-f.unpinRoom }()
	}
	return f.retry(ctx, r.Cid, f.unpinSlots, func() error {
		if time.Since(planned) > pollInterval { // the pin may have changed during the wait
			if err := plan(); err != nil {
				return err
			}
		}
		return f.apply(ctx, s)
	})
}

// retry runs attempt in one of the slots until it succeeds. It returns false if ctx ends first.
func (f *feed) retry(ctx context.Context, cid api.Cid, slots chan struct{}, attempt func() error) bool {
	for delay := minRetryDelay; acquire(ctx, slots) == nil; delay = min(2*delay, maxRetryDelay) {
		err := attempt()
		<-slots
		if err == nil {
			return true
		}
		if ctx.Err() == nil {
			f.logFailure(cid, err)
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
	f.lastFailure = err
	if time.Since(f.lastLogged) >= saveInterval {
		f.lastLogged = time.Now()
		logger.Errorf("cannot follow the pinset (%d CIDs are waiting): %s: %s", len(f.pending), cid, err)
	}
}

// step is what a record asks of this peer: the removal, then the pin. The zero value asks nothing.
type step struct {
	pin           api.Pin
	remove, track bool
	result        delivery
}

func (s step) unpins(self peer.ID) bool { return s.remove || s.track && s.pin.IsRemotePin(self) }

// holdsDAG reports whether a node that has the pin pins its CID recursively.
func holdsDAG(pin api.Pin) bool { return pin.MaxDepth != 0 && pin.Type != api.MetaType }

// plan reads the pin that a record is about.
func (f *feed) plan(ctx context.Context, change record) (step, error) {
	last, known := f.journal.last(change.Cid)
	if known && last.cause == change.id { // the other record of this write has led to its delivery
		return step{}, nil
	}
	pin, version, err := f.source.GetVersion(ctx, change.Cid)
	removed := errors.Is(err, state.ErrNotFound)
	if err != nil && !removed {
		return step{}, err
	}
	// Version 0 is a removal that has been purged since.
	delivered := known && (last.version == version || version == 0 && last.removal)
	result := delivery{version: version, removal: removed, cleared: removed || !holdsDAG(pin) && last.cleared, cause: change.id}
	switch {
	case change.Removal && !removed && !holdsDAG(pin) && !last.cleared:
		// Kubo refuses a direct pin while it has the recursive one that was removed.
		result.cleared = true
		return step{pin, true, true, result}, nil
	case delivered || removed != change.Removal:
		// If the record contradicts the pin, its write failed or a later change has records of its own.
		return step{}, nil
	case removed:
		return step{api.PinCid(change.Cid), true, false, result}, nil
	}
	return step{pin, false, true, result}, nil
}

func (f *feed) apply(ctx context.Context, s step) error {
	if !s.remove && !s.track {
		return nil
	}
	s.result.expiry = time.Now().Add(max(minMemory, 2*f.source.ChangeDelay())).Unix()
	// Without the lease, a Pinfold server may be driving this Kubo node.
	err := f.source.Lease()
	if err == nil && s.remove {
		err = f.deliver(ctx, s.pin, true)
	}
	if err == nil && s.track {
		err = f.deliver(ctx, s.pin, false)
	}
	if err == nil {
		f.journal.add(s.pin.Cid, s.result)
	}
	return err
}

// save stores the position before which every record has been delivered.
func (f *feed) save() error {
	f.saved = time.Now()
	var open interval
	open.include(f.settled.Add(overlap)) // a start reads the overlap again
	f.mu.Lock()
	for _, records := range f.pending {
		for _, r := range records {
			open.include(r.At)
		}
	}
	for _, later := range []interval{f.dropped, f.rereading} {
		if !later.from.IsZero() {
			open.include(later.from)
		}
	}
	f.mu.Unlock()
	if err := f.journal.sync(); err != nil {
		return err
	}
	if err := writeCursor(f.dir, open.from); err != nil {
		return err
	}
	return f.journal.expire(open.from)
}

// close waits for the deliveries, whose context must have ended, and saves the position.
func (f *feed) close() error {
	f.workers.Wait()
	return errors.Join(f.save(), f.journal.close())
}
