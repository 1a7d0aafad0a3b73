package scylla

import (
	"context"
	"errors"
	"sync"
	"time"

	ipfscluster "github.com/ipfs-cluster/ipfs-cluster"
	"github.com/ipfs-cluster/ipfs-cluster/api"

	"pinfold/go/state/scyllastate"
)

const (
	// maxStall is how long the feed may go without a successful read before the peer is unhealthy.
	maxStall = 10 * time.Second
	// withdrawalTTL is the lifetime of a metric that replaces a withdrawn one. Expired metrics are not sent.
	withdrawalTTL = time.Second
	pingMetric    = "ping"
)

// Health returns nil if the peer can follow and write the pinset, and otherwise the reason.
func (c *Consensus) Health() error {
	if err := c.state.Lease(); err != nil {
		return err
	}
	return c.feed.health()
}

// Lost is closed when another process has taken over the keyspace. The peer must then exit.
func (c *Consensus) Lost() <-chan struct{} { return c.lost }

func (c *Consensus) watchLease() {
	for sleep(c.ctx, pollInterval) {
		if errors.Is(c.state.Lease(), scyllastate.ErrLeaseLost) {
			close(c.lost)
			return
		}
	}
}

// Monitor is a peer monitor that offers this peer to the cluster only while it is healthy.
//
// An unhealthy peer withdraws its allocation metrics at once, so that it gets no new pins. Its ping
// expires at the usual time, so that a short outage does not cause repinning.
type Monitor struct {
	ipfscluster.PeerMonitor
	health func() error
	alerts chan api.Alert
	cancel context.CancelFunc
	loops  sync.WaitGroup

	mu        sync.Mutex
	latest    map[string]api.Metric // of this peer, whether published or not
	unhealthy bool
	left      bool
	pingTTL   time.Duration
	recovered time.Time
}

// NewMonitor wraps inner. health is usually Consensus.Health.
func NewMonitor(inner ipfscluster.PeerMonitor, health func() error) *Monitor {
	m := &Monitor{PeerMonitor: inner, health: health, alerts: make(chan api.Alert), latest: map[string]api.Metric{}}
	ctx, cancel := context.WithCancel(context.Background())
	m.cancel = cancel
	m.loops.Go(func() {
		for sleep(ctx, pollInterval) {
			m.checkHealth(ctx)
		}
	})
	m.loops.Go(func() {
		for {
			select {
			case alert := <-inner.Alerts():
				m.loops.Go(func() { m.forward(ctx, alert) })
			case <-ctx.Done():
				return
			}
		}
	})
	return m
}

// PublishMetric publishes metric unless the peer is unhealthy or has left.
func (m *Monitor) PublishMetric(ctx context.Context, metric api.Metric) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.latest[metric.Name] = metric
	if metric.Name == pingMetric {
		m.pingTTL = metric.GetTTL()
	}
	if m.unhealthy || m.left {
		return nil
	}
	return m.PeerMonitor.PublishMetric(ctx, metric)
}

func (m *Monitor) checkHealth(ctx context.Context) {
	err := m.health()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.left || m.unhealthy == (err != nil) || errors.Is(err, scyllastate.ErrClosed) {
		return
	}
	if m.unhealthy = err != nil; m.unhealthy {
		logger.Errorf("this peer is unhealthy and accepts no allocations: %s", err)
	} else {
		logger.Info("this peer is healthy again")
		m.recovered = time.Now()
	}
	for name, metric := range m.latest {
		if m.unhealthy && name == pingMetric {
			continue
		}
		m.republish(ctx, metric, m.unhealthy)
	}
}

func (m *Monitor) republish(ctx context.Context, metric api.Metric, withdraw bool) {
	if metric.Discard() {
		return
	}
	if withdraw {
		metric.SetTTL(withdrawalTTL)
	}
	if err := m.PeerMonitor.PublishMetric(ctx, metric); err != nil {
		logger.Warnf("cannot publish metric %s: %s", metric.Name, err)
	}
}

// Leave withdraws all metrics for good, which removes this peer from the other peers' member lists.
// It returns when they have expired.
func (m *Monitor) Leave(ctx context.Context) {
	m.mu.Lock()
	m.left = true
	for _, metric := range m.latest {
		m.republish(ctx, metric, true)
	}
	m.mu.Unlock()
	sleep(ctx, withdrawalTTL)
}

// Alerts returns the alerts of the inner monitor.
func (m *Monitor) Alerts() <-chan api.Alert { return m.alerts }

// forward passes an alert on. A ping alert can cause repinning, and a database outage silences all
// peers. So after an outage of its own, this peer gives the others time to return first.
func (m *Monitor) forward(ctx context.Context, alert api.Alert) {
	if alert.Name == pingMetric && !m.settled() {
		for !m.settled() {
			if !sleep(ctx, pollInterval) {
				return
			}
		}
		if !m.LatestForPeer(ctx, pingMetric, alert.Peer).Discard() {
			return
		}
	}
	select {
	case m.alerts <- alert:
	case <-ctx.Done():
	}
}

func (m *Monitor) settled() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return !m.unhealthy && time.Since(m.recovered) > m.pingTTL
}

// Shutdown stops this monitor and the inner one.
func (m *Monitor) Shutdown(ctx context.Context) error {
	m.cancel()
	m.loops.Wait()
	return m.PeerMonitor.Shutdown(ctx)
}
