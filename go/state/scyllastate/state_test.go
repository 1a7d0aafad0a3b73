package scyllastate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/datastore/inmem"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs-cluster/ipfs-cluster/state/dsstate"
	"github.com/libp2p/go-libp2p/core/peer"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// open returns an empty state on the database that test/system/go_peer/go_peer_test.py started.
func open(t testing.TB) *ScyllaState {
	var cfg Config
	check(t, cfg.LoadJSON([]byte(os.Getenv("PINFOLD_TEST_SCYLLADB"))))
	cfg.Owner = fmt.Sprint("test", time.Now().UnixNano())
	s, err := New(t.Context(), &cfg)
	check(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

func cidOf(n int) api.Cid {
	cid, _ := api.CastCid(fmt.Appendf([]byte{1, 0x55, 0x12, 32}, "%032d", n))
	return cid
}

func fullPin(n int) api.Pin {
	id, _ := peer.Decode("QmXZrtE5jQwXNqCJMfHUTQkvhQ4ZAnqMnmzFMJfLewuabc")
	origin, _ := api.NewMultiaddr("/ip4/192.0.2.1/tcp/4001/p2p/" + id.String())
	reference := cidOf(n + 1)
	return api.Pin{
		Cid: cidOf(n), Type: api.ShardType, Allocations: []peer.ID{id}, MaxDepth: 1,
		Reference: &reference, Timestamp: time.Unix(1700000000, 0),
		PinOptions: api.PinOptions{
			ReplicationFactorMin: 1, ReplicationFactorMax: 3, Name: fmt.Sprint("näme ", n), ShardSize: 99,
			ExpireAt: time.Unix(4000000000, 0), Metadata: map[string]string{"a": "b", "c": ""},
			PinUpdate: cidOf(n + 2), Origins: []api.Multiaddr{origin},
		},
	}
}

// expect checks that st holds exactly these pins, field for field.
func expect(t *testing.T, st state.ReadOnly, pins ...api.Pin) {
	t.Helper()
	n := 0
	check(t, Each(t.Context(), st, func(api.Pin) error { n++; return nil }))
	if n != len(pins) {
		t.Fatalf("listed %d pins, want %d", n, len(pins))
	}
	for _, pin := range pins {
		got, err := st.Get(t.Context(), pin.Cid)
		check(t, err)
		a, _ := got.ProtoMarshal()
		b, _ := pin.ProtoMarshal()
		if !bytes.Equal(a, b) || got.Mode != pin.Mode {
			t.Fatalf("got %+v, want %+v", got, pin)
		}
	}
}

func TestAddReplaceRm(t *testing.T) {
	s, ctx, start := open(t), t.Context(), time.Now()
	direct := api.PinWithOpts(cidOf(1), api.PinOptions{Mode: api.PinModeDirect, ReplicationFactorMin: -1, ReplicationFactorMax: -1})
	for _, pin := range []api.Pin{fullPin(1), direct} {
		check(t, s.Add(ctx, pin))
		expect(t, s, pin)
	}
	check(t, s.Housekeep(ctx))
	if has, err := s.Has(ctx, cidOf(1)); !has {
		t.Fatal("the pin is missing", err)
	}
	check(t, s.Rm(ctx, cidOf(1)))
	check(t, s.Rm(ctx, cidOf(1)))
	if _, err := s.Get(ctx, cidOf(1)); err != state.ErrNotFound {
		t.Fatal(err)
	}
	removals := map[bool]int{}
	check(t, s.Changes(ctx, start, time.Now(), func(c Change) error { removals[c.Removal]++; return nil }))
	if removals[true] != 2 || removals[false] != 2 {
		t.Fatal(removals)
	}
	if s.Add(ctx, api.Pin{}) == nil {
		t.Fatal("a pin without a CID was accepted")
	}
	if m, err := s.Metrics(ctx); !bytes.Contains(m.Text, []byte("# TYPE")) {
		t.Fatal("no metrics", err)
	}
}

func TestConcurrentBatch(t *testing.T) {
	b := open(t).Batching()
	b.config.BatchTimeout = Duration(time.Hour)
	var pins []api.Pin
	var writers sync.WaitGroup
	for i := range 20 {
		pins = append(pins, fullPin(i))
		writers.Go(func() {
			if err := b.Add(t.Context(), fullPin(i)); err != nil {
				t.Error(err)
			}
		})
	}
	writers.Wait()
	check(t, b.Rm(t.Context(), cidOf(0)))
	expect(t, b)
	check(t, b.Commit(t.Context()))
	expect(t, b, pins[1:]...)
}

func TestCancelAndClose(t *testing.T) {
	s := open(t)
	for i := range 3 {
		check(t, s.Add(t.Context(), fullPin(i)))
	}
	ctx, cancel := context.WithCancel(t.Context())
	out := make(chan api.Pin)
	go func() { <-out; cancel() }()
	if err := s.List(ctx, out); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	if _, open := <-out; open {
		t.Fatal("List left its channel open")
	}
	s.Close()
	if err := s.Rm(t.Context(), cidOf(1)); err != ErrClosed {
		t.Fatal(err)
	}
}

func TestToAndFromDsstate(t *testing.T) {
	for name, move := range map[string]func(from, to state.State) error{
		"migrator": func(from, to state.State) error { _, err := Migrator{from, to}.Migrate(t.Context()); return err },
		"marshal": func(from, to state.State) error {
			var dump bytes.Buffer
			return errors.Join(from.Marshal(&dump), to.Unmarshal(&dump))
		},
	} {
		t.Run(name, func(t *testing.T) {
			first, _ := dsstate.New(t.Context(), inmem.New(), "", dsstate.DefaultHandle())
			last, _ := dsstate.New(t.Context(), inmem.New(), "", dsstate.DefaultHandle())
			s := open(t)
			check(t, errors.Join(first.Add(t.Context(), fullPin(1)), first.Add(t.Context(), fullPin(2))))
			check(t, move(first, s.Batching()))
			check(t, move(s, last))
			expect(t, last, fullPin(1), fullPin(2))
		})
	}
}

func TestConfig(t *testing.T) {
	inner := `"scylladb": {"hosts": ["db"], "timeout": "5s", "username": "u", "password": "hunter2", "num_conns": 7, "tls_enabled": true}`
	for _, text := range []string{`{` + inner + `}`, `{"state": {"datastore": "scylladb", ` + inner + `}}`,
		`{"datastore": {"pebble": {}}, ` + inner + `}`} {
		var cfg Config
		check(t, cfg.LoadJSON([]byte(text)))
		shown, _ := cfg.ToDisplayJSON()
		if cfg.Timeout != Duration(5*time.Second) || !bytes.Contains(shown, []byte("num_conns")) || bytes.Contains(shown, []byte("hunter2")) {
			t.Fatal(string(shown))
		}
	}
	if err := new(Config).LoadJSON([]byte(`{"port": 70000}`)); err == nil || !strings.Contains(err.Error(), "port") {
		t.Fatal(err)
	}
}

func TestBatchNamesTheRefusedPin(t *testing.T) {
	b := open(t).Batching()
	b.config.BatchTimeout = Duration(time.Hour)
	large := fullPin(1)
	large.Metadata["a"] = strings.Repeat("x", 20000)
	check(t, b.Add(t.Context(), large))
	check(t, b.Add(t.Context(), fullPin(2)))
	if err := b.Commit(t.Context()); err == nil || !strings.Contains(err.Error(), large.Cid.String()) {
		t.Fatalf("got %v, want an error that names %s", err, large.Cid)
	}
}

func TestVersionIdentifiesAChange(t *testing.T) {
	s, ctx := open(t), t.Context()
	seen := map[uint64]bool{}
	step := func(change error, isNew bool, count uint64) {
		t.Helper()
		check(t, change)
		_, version, err := s.GetVersion(ctx, cidOf(1))
		if (err == nil) != (count == 1) || seen[version] == isNew {
			t.Fatalf("got version %d (%v) after %v", version, err, seen)
		}
		seen[version] = true
		if n, err := s.Count(ctx); n != count {
			t.Fatalf("counted %d pins (%v), want %d", n, err, count)
		}
	}
	step(nil, true, 0)
	for range 2 {
		step(s.Add(ctx, fullPin(1)), true, 1)
		step(s.Add(ctx, fullPin(1)), false, 1)
		step(s.Add(ctx, api.PinCid(cidOf(1))), true, 1)
		step(s.Rm(ctx, cidOf(1)), true, 0)
		step(s.Rm(ctx, cidOf(1)), false, 0)
	}
}
