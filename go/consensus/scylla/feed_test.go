package scylla

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"pinfold/go/state/scyllastate"
)

// These tests run on the fake clock of synctest.

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func cidOf(n int) api.Cid {
	cid, _ := api.CastCid(fmt.Appendf([]byte{1, 0x55, 0x12, 32}, "%032d", n))
	return cid
}

// fakeCluster is a pinset with its change records, and one peer that follows it.
type fakeCluster struct {
	t    *testing.T
	dir  string
	feed *feed
	stop func(clean bool)

	mu        sync.Mutex
	records   []record
	pins      map[api.Cid]delivery
	shapes    map[api.Cid]func(*api.Pin) // how a pin differs from a recursive one on every peer
	lease     error
	kubo      func(context.Context, api.Pin, bool) error // runs before a delivery is counted
	delivered []string
	rowsRead  int
	pinsRead  int
}

func withCluster(t *testing.T, test func(*fakeCluster)) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := &fakeCluster{t: t, dir: dir, pins: map[api.Cid]delivery{}, shapes: map[api.Cid]func(*api.Pin){}}
		c.start()
		defer func() { c.stop(true) }()
		test(c)
	})
}

func (c *fakeCluster) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *fakeCluster) ChangesWithIDs(_ context.Context, from, until time.Time, each func(scyllastate.Change, uint64) error) error {
	var records []record
	c.locked(func() { records = slices.Clone(c.records) })
	for _, r := range records {
		if r.At.Before(from) || r.At.After(until) {
			continue
		}
		c.locked(func() { c.rowsRead++ })
		if err := each(r.Change, r.id); err != nil {
			return err
		}
	}
	return nil
}

func (c *fakeCluster) GetVersion(_ context.Context, cid api.Cid) (api.Pin, uint64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pinsRead++
	d := c.pins[cid]
	if d.removal || d.version == 0 {
		return api.Pin{}, d.version, state.ErrNotFound
	}
	pin := api.PinWithOpts(cid, api.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1})
	if shape := c.shapes[cid]; shape != nil {
		shape(&pin)
	}
	return pin, d.version, nil
}

func (c *fakeCluster) ChangeDelay() time.Duration { return time.Minute }

func (c *fakeCluster) Lease() (err error) {
	c.locked(func() { err = c.lease })
	return err
}

// announce writes a record with a new ID.
func (c *fakeCluster) announce(n int, removal bool, delay time.Duration) {
	change := scyllastate.Change{Cid: cidOf(n), At: time.Now().Add(delay).Round(0), Removal: removal}
	c.records = append(c.records, record{Change: change, id: uint64(len(c.records) + 1)})
}

// confirm writes the second record of a successful write, which has the ID of the previous record.
func (c *fakeCluster) confirm() {
	r := c.records[len(c.records)-1]
	r.At = time.Now().Round(0)
	c.records = append(c.records, r)
}

// write makes a change. A writer that crashes makes only the late announcement.
func (c *fakeCluster) write(n int, removal, crash bool) {
	time.Sleep(time.Microsecond)
	c.locked(func() {
		c.announce(n, removal, c.ChangeDelay())
		c.pins[cidOf(n)] = delivery{version: uint64(len(c.records)), removal: removal}
		if !crash {
			c.confirm()
		}
	})
}

func (c *fakeCluster) add(n int)    { c.write(n, false, false) }
func (c *fakeCluster) remove(n int) { c.write(n, true, false) }

func (c *fakeCluster) addAs(n int, shape func(*api.Pin)) {
	c.locked(func() { c.shapes[cidOf(n)] = shape })
	c.add(n)
}

func direct(pin *api.Pin)    { pin.MaxDepth = 0 }
func elsewhere(pin *api.Pin) { pin.ReplicationFactorMin, pin.ReplicationFactorMax = 1, 1 }

func (c *fakeCluster) deliver(ctx context.Context, pin api.Pin, removal bool) error {
	var kubo func(context.Context, api.Pin, bool) error
	c.locked(func() { kubo = c.kubo })
	if kubo != nil {
		if err := kubo(ctx, pin, removal); err != nil {
			return err
		}
	}
	var n int
	fmt.Sscanf(string(pin.Cid.Bytes()[4:]), "%d", &n)
	c.locked(func() {
		c.delivered = append(c.delivered, fmt.Sprint(map[bool]string{false: "+", true: "-"}[removal], n))
	})
	return nil
}

func (c *fakeCluster) start() {
	f, err := openFeed("self", c, c.dir, c.deliver)
	check(c.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	var loop sync.WaitGroup
	for _, step := range []func(context.Context) error{f.poll, f.catchUp} {
		loop.Go(func() {
			for sleep(ctx, pollInterval) {
				if err := step(ctx); err != nil && ctx.Err() == nil && err != scyllastate.ErrLeaseExpired {
					c.t.Error(err)
				}
			}
		})
	}
	c.feed = f
	c.stop = func(clean bool) {
		cancel()
		loop.Wait()
		if clean {
			check(c.t, f.close())
			return
		}
		f.workers.Wait()
		check(c.t, f.journal.close())
	}
}

// expect lets time pass, and checks the deliveries since its last call.
func (c *fakeCluster) expect(after time.Duration, want ...string) {
	c.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	var got []string
	c.locked(func() { got, c.delivered = c.delivered, nil })
	if !slices.Equal(got, want) {
		c.t.Fatalf("delivered %v, want %v", got, want)
	}
}

func TestAChangeIsDeliveredOnce(t *testing.T) {
	withCluster(t, func(c *fakeCluster) {
		c.add(1)
		c.expect(time.Second, "+1")
		c.remove(1)
		c.expect(time.Second, "-1")
		for _, clean := range []bool{false, true, false} {
			c.stop(clean)
			c.start()
			c.expect(25 * time.Second)
		}
		c.add(1)
		c.remove(1)
		c.expect(2*minMemory, "-1")
		if text, err := os.ReadFile(filepath.Join(c.dir, journalFile)); err != nil || len(text) > 0 {
			t.Errorf("the journal still holds %q (%v)", text, err)
		}
	})
}

func TestALongDowntimeRepeatsNothing(t *testing.T) {
	withCluster(t, func(c *fakeCluster) {
		c.remove(1)
		c.expect(time.Second, "-1")
		c.stop(true)
		c.remove(2)
		time.Sleep(20 * 24 * time.Hour)
		c.add(2)
		c.remove(2)
		delete(c.pins, cidOf(1)) // purged by housekeeping
		c.start()
		c.expect(5*time.Minute, "-2")
	})
}

func TestATornJournalLineIsIgnored(t *testing.T) {
	withCluster(t, func(c *fakeCluster) {
		c.remove(1)
		c.expect(time.Second, "-1")
		c.stop(false)
		path := filepath.Join(c.dir, journalFile)
		text, err := os.ReadFile(path)
		check(t, errors.Join(err, os.WriteFile(path, append(text, text[:len(text)-5]...), 0o600)))
		c.start()
		c.expect(2 * time.Minute)
	})
}

func TestTheLateRecordCoversACrashedWriter(t *testing.T) {
	withCluster(t, func(c *fakeCluster) {
		c.write(1, true, true)
		c.locked(func() { c.announce(2, false, time.Minute) }) // crashed before it wrote
		c.expect(2*time.Minute, "-1")
	})
}

func TestAFailedDeliverySurvivesARestartAndDelaysNoOther(t *testing.T) {
	withCluster(t, func(c *fakeCluster) {
		c.locked(func() {
			c.kubo = func(_ context.Context, pin api.Pin, _ bool) error {
				return map[api.Cid]error{cidOf(1): errors.New("refused")}[pin.Cid]
			}
		})
		c.remove(1)
		c.remove(2)
		c.expect(2*minMemory, "-2")
		c.stop(true)
		c.kubo = nil
		c.start()
		c.expect(time.Minute, "-1")
	})
}

func TestDeliveryIsConcurrentAndOrderedPerCid(t *testing.T) {
	withCluster(t, func(c *fakeCluster) {
		release, blocked := make(chan struct{}), 0
		c.locked(func() {
			c.kubo = func(_ context.Context, _ api.Pin, removal bool) error {
				if removal {
					c.locked(func() { blocked++ })
					<-release
				}
				return nil
			}
		})
		for n := range concurrency {
			c.remove(n)
		}
		c.expect(time.Second)
		c.add(0)
		c.add(100)
		c.expect(time.Second, "+100")
		close(release)
		synctest.Wait()
		c.locked(func() {
			if at := slices.Index(c.delivered, "-0"); blocked != concurrency || at < 0 || at > slices.Index(c.delivered, "+0") {
				t.Errorf("%d were in flight, and the order was %v", blocked, c.delivered)
			}
		})
	})
}

func TestNothingIsDeliveredWithoutTheLease(t *testing.T) {
	withCluster(t, func(c *fakeCluster) {
		c.locked(func() { c.lease = scyllastate.ErrLeaseExpired })
		c.remove(1)
		c.expect(time.Minute)
		c.locked(func() { c.lease = nil })
		c.expect(time.Minute, "-1")
	})
}

func TestNoBacklogOfUnpinsDelaysAPin(t *testing.T) {
	for name, unpin := range map[string]func(*fakeCluster, int){
		"removed":             (*fakeCluster).remove,
		"allocated elsewhere": func(c *fakeCluster, n int) { c.addAs(n, elsewhere) },
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(c *fakeCluster) {
				const backlog = maxPending + 100
				slow := func(ctx context.Context, pin api.Pin, _ bool) error {
					if pin.Cid != cidOf(backlog) {
						<-ctx.Done()
					}
					return ctx.Err()
				}
				c.locked(func() { c.kubo = slow })
				for n := range backlog {
					unpin(c, n)
				}
				c.expect(2 * time.Minute)
				c.add(backlog)
				c.expect(time.Second, fmt.Sprint("+", backlog))
				if err := c.feed.health(); err != nil {
					t.Error(err)
				}
				c.stop(true)
				c.kubo = nil
				c.start()
				time.Sleep(time.Minute)
				c.locked(func() {
					slices.Sort(c.delivered)
					if all := len(c.delivered); all != backlog || len(slices.Compact(c.delivered)) != backlog {
						t.Errorf("%d deliveries, want each of %d once", all, backlog)
					}
				})
			})
		})
	}
}

func TestAFullFeedNamesTheFailedDelivery(t *testing.T) {
	withCluster(t, func(c *fakeCluster) {
		c.locked(func() {
			c.kubo = func(context.Context, api.Pin, bool) error { return errors.New("the tracker is full") }
		})
		for n := range maxPending + 1 {
			c.add(n)
		}
		c.expect(2 * maxStall)
		if err := fmt.Sprint(c.feed.health()); !strings.Contains(err, "the tracker is full") || strings.Contains(err, "database") {
			t.Error(err)
		}
	})
}

func TestThePositionStaysWithoutTheLease(t *testing.T) {
	withCluster(t, func(c *fakeCluster) {
		c.locked(func() { c.lease = scyllastate.ErrLeaseExpired }) // as after a jump of this machine's clock
		c.expect(time.Hour)
		c.locked(func() {
			c.announce(1, true, -30*time.Minute) // by a writer whose clock is right
			c.lease = nil
		})
		c.expect(time.Minute, "-1")
	})
}

func TestAnUpgradeReplaysWhatTheOldPeerHadQueued(t *testing.T) {
	withCluster(t, func(c *fakeCluster) {
		c.stop(true)
		c.remove(1)
		time.Sleep(5 * time.Minute)
		check(t, errors.Join(writeCursor(c.dir, time.Now()), os.Remove(filepath.Join(c.dir, journalFile))))
		c.start()
		c.expect(time.Second, "-1")
		c.stop(false)
		c.start()
		c.expect(time.Minute)

		c.stop(true)
		check(t, errors.Join(os.Remove(filepath.Join(c.dir, journalFile)), FollowFromNow(c.dir)))
		c.start()
		c.expect(time.Minute) // a migrated peer has no queue to replay
	})
}

func TestARemovalIsDeliveredOnlyIfTheNextPinHoldsLess(t *testing.T) {
	withCluster(t, func(c *fakeCluster) {
		c.add(1)
		c.expect(2*time.Minute, "+1")
		c.remove(1)
		c.add(1)
		c.expect(2*time.Minute, "+1")
		c.remove(1)
		c.addAs(1, direct)
		c.expect(time.Second, "-1", "+1")
		c.stop(false)
		c.start()
		c.expect(2 * time.Minute)

		c.remove(2)
		c.expect(time.Second, "-2")
		c.addAs(2, direct)
		c.expect(2*time.Minute, "+2")
	})
}

func TestEachRecordIsReadAFewTimesOnly(t *testing.T) {
	withCluster(t, func(c *fakeCluster) {
		const pins = 500
		for n := range pins {
			c.add(n)
			time.Sleep(20 * time.Millisecond)
		}
		time.Sleep(2 * time.Minute)
		c.locked(func() {
			if len(c.delivered) != pins || c.rowsRead > 7*pins {
				t.Errorf("%d rows were read for %d deliveries of %d pins", c.rowsRead, len(c.delivered), pins)
			}
		})
	})
}

func TestARecordMayArriveAsLateAsTheOverlap(t *testing.T) {
	withCluster(t, func(c *fakeCluster) {
		random := rand.New(rand.NewPCG(1, 1))
		for n := range 200 {
			delay := time.Duration(random.Int64N(int64(overlap)))
			time.Sleep(time.Duration(random.Int64N(int64(saveInterval))))
			c.locked(func() { c.announce(n, true, -delay) })
			within := overlap + settleInterval + 2*pollInterval - delay
			if delay < usualDelay {
				within = pollInterval
			}
			if n%3 == 0 {
				c.stop(n%2 == 0)
				c.start()
				within = overlap + settleInterval + 2*pollInterval
			}
			c.expect(within, fmt.Sprint("-", n))
		}
	})
}

func TestAPinIsReadOnceForEachChange(t *testing.T) {
	withCluster(t, func(c *fakeCluster) {
		c.add(1)
		c.expect(2*time.Minute, "+1")
		c.remove(1)
		c.expect(2*time.Minute, "-1")
		c.locked(func() {
			if c.pinsRead != 2 {
				t.Errorf("the pin was read %d times for 2 changes", c.pinsRead)
			}
		})
	})
}

func TestTheLateRecordCoversAStaleRead(t *testing.T) {
	withCluster(t, func(c *fakeCluster) {
		c.add(1)
		c.expect(2*time.Minute, "+1")
		c.locked(func() {
			c.announce(1, true, time.Minute)
			c.confirm() // reaches this data centre before the removal does
		})
		c.expect(10 * time.Second)
		c.locked(func() { c.pins[cidOf(1)] = delivery{version: 100, removal: true} })
		c.expect(time.Minute, "-1")
	})
}

func TestTheLateRecordCoversAWriteThatTimedOut(t *testing.T) {
	withCluster(t, func(c *fakeCluster) {
		c.locked(func() {
			c.pins[cidOf(1)] = delivery{version: 1}
			c.announce(1, false, time.Minute)
			c.announce(1, false, 0)
		})
		c.expect(10*time.Second, "+1")
		c.locked(func() { c.pins[cidOf(1)] = delivery{version: 2} })
		c.expect(time.Minute, "+1")
	})
}
