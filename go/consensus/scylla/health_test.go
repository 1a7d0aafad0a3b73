package scylla

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	ipfscluster "github.com/ipfs-cluster/ipfs-cluster"
	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
)

// fakeMonitor keeps the last metric of each name and peer.
type fakeMonitor struct {
	ipfscluster.PeerMonitor
	metrics sync.Map
	alerts  chan api.Alert
	down    atomic.Bool
}

func (f *fakeMonitor) PublishMetric(_ context.Context, m api.Metric) error {
	f.metrics.Store(m.Name+string(m.Peer), m)
	return nil
}

func (f *fakeMonitor) LatestForPeer(_ context.Context, name string, id peer.ID) api.Metric {
	stored, _ := f.metrics.Load(name + string(id))
	m, _ := stored.(api.Metric)
	return m
}

func (f *fakeMonitor) Alerts() <-chan api.Alert       { return f.alerts }
func (f *fakeMonitor) Shutdown(context.Context) error { return nil }

func metricOf(name string, id peer.ID) api.Metric {
	m := api.Metric{Name: name, Peer: id, Valid: true}
	m.SetTTL(30 * time.Second)
	return m
}

func withMonitor(t *testing.T, test func(*testing.T, *fakeMonitor, *Monitor)) {
	synctest.Test(t, func(t *testing.T) {
		inner := &fakeMonitor{alerts: make(chan api.Alert)}
		m := NewMonitor(inner, func() error { return map[bool]error{true: errors.New("cut off")}[inner.down.Load()] })
		defer m.Shutdown(t.Context())
		check(t, m.PublishMetric(t.Context(), metricOf(pingMetric, "self")))
		check(t, m.PublishMetric(t.Context(), metricOf("freespace", "self")))
		test(t, inner, m)
	})
}

func TestAnUnhealthyPeerWithdrawsItsOffer(t *testing.T) {
	withMonitor(t, func(t *testing.T, inner *fakeMonitor, m *Monitor) {
		expect := func(after time.Duration, offered, pinging bool) {
			t.Helper()
			time.Sleep(after)
			valid := func(name string) bool { return !inner.LatestForPeer(t.Context(), name, "self").Discard() }
			if valid("freespace") != offered || valid(pingMetric) != pinging {
				t.Fatalf("offered: %t, pinging: %t", valid("freespace"), valid(pingMetric))
			}
		}
		inner.down.Store(true)
		expect(2*time.Second, false, true)
		expect(30*time.Second, false, false)
		check(t, m.PublishMetric(t.Context(), metricOf(pingMetric, "self")))
		check(t, m.PublishMetric(t.Context(), metricOf("freespace", "self")))
		expect(time.Second, false, false)
		inner.down.Store(false)
		expect(time.Second, true, true)
		m.Leave(t.Context())
		expect(time.Second, false, false)
	})
}

func TestAnOutageOfAllPeersCausesNoRepinning(t *testing.T) {
	withMonitor(t, func(t *testing.T, inner *fakeMonitor, m *Monitor) {
		inner.down.Store(true)
		time.Sleep(time.Minute)
		for _, id := range []peer.ID{"returns", "dead"} {
			inner.alerts <- api.Alert{Metric: api.Metric{Name: pingMetric, Peer: id}}
		}
		inner.down.Store(false)
		time.Sleep(10 * time.Second)
		check(t, inner.PublishMetric(t.Context(), metricOf(pingMetric, "returns")))
		if alert := <-m.Alerts(); alert.Peer != "dead" {
			t.Fatalf("got an alert for %q", string(alert.Peer))
		}
		select {
		case alert := <-m.Alerts():
			t.Fatalf("got an alert for %q", string(alert.Peer))
		case <-time.After(time.Hour):
		}
	})
}
