package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	systemd "github.com/coreos/go-systemd/v22/daemon"
	ipfscluster "github.com/ipfs-cluster/ipfs-cluster"
	"github.com/ipfs-cluster/ipfs-cluster/allocator/balanced"
	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/api/ipfsproxy"
	"github.com/ipfs-cluster/ipfs-cluster/api/pinsvcapi"
	"github.com/ipfs-cluster/ipfs-cluster/api/rest"
	"github.com/ipfs-cluster/ipfs-cluster/cmdutils"
	"github.com/ipfs-cluster/ipfs-cluster/config"
	"github.com/ipfs-cluster/ipfs-cluster/consensus/crdt"
	"github.com/ipfs-cluster/ipfs-cluster/consensus/raft"
	"github.com/ipfs-cluster/ipfs-cluster/datastore/inmem"
	"github.com/ipfs-cluster/ipfs-cluster/informer/disk"
	"github.com/ipfs-cluster/ipfs-cluster/informer/pinqueue"
	"github.com/ipfs-cluster/ipfs-cluster/informer/tags"
	"github.com/ipfs-cluster/ipfs-cluster/ipfsconn/ipfshttp"
	"github.com/ipfs-cluster/ipfs-cluster/monitor/pubsubmon"
	"github.com/ipfs-cluster/ipfs-cluster/observations"
	"github.com/ipfs-cluster/ipfs-cluster/pintracker/stateless"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/urfave/cli"
	"go.opencensus.io/tag"

	"pinfold/go/consensus/scylla"
	"pinfold/go/state/scyllastate"
)

// must ends the process if a component cannot be built.
func must[T any](component T, err error) T {
	if err != nil {
		fmt.Fprintln(os.Stderr, "ipfs-cluster-scylla: cannot start:", err)
		os.Exit(1)
	}
	return component
}

func (s *settings) apis(ctx context.Context) (list []ipfscluster.API) {
	c := s.Configs()
	if s.has(config.API, c.Restapi) {
		list = append(list, must(rest.NewAPI(ctx, c.Restapi)))
	}
	if s.has(config.API, c.Pinsvcapi) {
		list = append(list, must(pinsvcapi.NewAPI(ctx, c.Pinsvcapi)))
	}
	if s.has(config.API, c.Ipfsproxy) {
		list = append(list, must(ipfsproxy.New(c.Ipfsproxy)))
	}
	return list
}

func (s *settings) informers() (list []ipfscluster.Informer) {
	c := s.Configs()
	if s.has(config.Informer, c.DiskInf) {
		list = append(list, must(disk.NewInformer(c.DiskInf)))
	}
	if s.has(config.Informer, c.TagsInf) {
		list = append(list, must(tags.New(c.TagsInf)))
	}
	if s.has(config.Informer, c.PinQueueInf) {
		list = append(list, must(pinqueue.New(c.PinQueueInf)))
	}
	return list
}

func (s *settings) has(section config.SectionType, component config.ComponentConfig) bool {
	return s.Manager().IsLoadedFromJSON(section, component.ConfigKey())
}

// applyFlags applies the flags of daemon, given its bootstrap peers.
func (s *settings) applyFlags(flags *cli.Context, seeds []peer.ID) {
	c := s.Configs()
	s.SetupTracing(flags.Bool("tracing"))
	c.Metrics.EnableStats = c.Metrics.EnableStats || flags.Bool("stats")
	c.Cluster.LeaveOnShutdown = c.Cluster.LeaveOnShutdown || flags.Bool("leave")
	if !s.has(config.Allocator, c.BalancedAlloc) {
		c.BalancedAlloc.AllocateBy = []string{"freespace"}
	}
	if flags.Bool("no-trust") {
		return
	}
	c.Crdt.TrustedPeers = append(c.Crdt.TrustedPeers, seeds...)
	if s.scylla != nil {
		s.scylla.TrustedPeers = append(s.scylla.TrustedPeers, api.PeersToStrings(seeds)...)
	}
}

// components are the parts of a peer that depend on its consensus.
type components struct {
	consensus ipfscluster.Consensus
	apis      []ipfscluster.API
	tracker   ipfscluster.PinTracker
	monitor   ipfscluster.PeerMonitor
	lost      <-chan struct{}       // nil with crdt and raft
	leave     func(context.Context) // nil unless the monitor must leave before the shutdown
}

// dependOnDatabase makes the components report when the peer cannot use the database.
func (p *components) dependOnDatabase(consensus *scylla.Consensus, cfg *ipfscluster.Config) error {
	monitor := scylla.NewMonitor(p.monitor, consensus.Health)
	p.tracker, p.monitor, p.lost = scylla.Tracker{PinTracker: p.tracker}, monitor, consensus.Lost()
	if cfg.LeaveOnShutdown { // membership consists of metrics, so the consensus has nothing to remove
		cfg.LeaveOnShutdown, p.leave = false, monitor.Leave
	}
	for _, api := range p.apis {
		if err := guard(api, consensus.Health); err != nil {
			return err
		}
	}
	return observations.PromRegistry.Register(consensus.Collector())
}

func daemon(ctx context.Context, f folder, flags *cli.Context) error {
	seeds, err := parseAddresses(flags.StringSlice("bootstrap")...)
	if err != nil {
		return err
	}
	s := must(f.load())
	if err := f.lock(); err != nil {
		return err
	}
	if !must(s.followStateSection(ctx)) {
		return s.errPinsLeftBehind()
	}
	s.applyFlags(flags, ipfscluster.PeersFromMultiaddrs(seeds))
	// The components outlive the signal until Shutdown.
	c, running := s.Configs(), must(tag.New(context.WithoutCancel(ctx), tag.Upsert(observations.HostKey, s.Identity().ID.String())))
	if err := observations.SetupMetrics(c.Metrics); err != nil {
		return err
	}
	store := inmem.New()
	if s.scylla == nil {
		store = must(must(cmdutils.NewStateManagerWithHelper(s.ConfigHelper)).GetStore())
	}
	defer store.Close()
	host, bandwidth, pubsub, dht, err := ipfscluster.NewClusterHost(running, s.Identity(), c.Cluster, store)
	if err != nil {
		return err
	}
	defer host.Close()
	defer dht.Close()

	var p components
	var members pubsubmon.PeersFunc
	ipfscluster.ReadyTimeout = 24 * time.Hour // crdt may first have to upgrade its datastore
	switch {
	case s.scylla != nil:
		p.consensus = must(scylla.New(ctx, host.ID(), s.scylla))
	case s.GetConsensus() == "crdt":
		p.consensus = must(crdt.New(host, dht, pubsub, c.Crdt, store))
	default:
		p.consensus = must(raft.NewConsensus(host, c.Raft, store, len(seeds) > 0))
		members, ipfscluster.ReadyTimeout = p.consensus.Peers, 2*c.Raft.WaitForLeaderTimeout
	}
	p.apis = s.apis(running)
	p.tracker = stateless.New(c.Statelesstracker, host.ID(), c.Cluster.Peername, p.consensus.State)
	p.monitor = must(pubsubmon.New(running, c.Pubsubmon, pubsub, members))
	if consensus, ok := p.consensus.(*scylla.Consensus); ok {
		if err := p.dependOnDatabase(consensus, c.Cluster); err != nil {
			return err
		}
	}
	cluster := must(ipfscluster.NewCluster(running, host, bandwidth, dht, c.Cluster, store, p.consensus, p.apis,
		must(ipfshttp.NewConnector(c.Ipfshttp)), p.tracker, p.monitor, must(balanced.New(c.BalancedAlloc)),
		s.informers(), must(observations.SetupTracing(c.Tracing))))
	go func() {
		for _, seed := range seeds {
			if err := cluster.Join(ctx, seed); err != nil {
				fmt.Fprintf(os.Stderr, "ipfs-cluster-scylla: cannot join %s: %s\n", seed, err)
			}
		}
	}()
	return p.wait(ctx, cluster)
}

// wait returns when the peer has stopped.
func (p *components) wait(signaled context.Context, cluster *ipfscluster.Cluster) error {
	ctx := context.WithoutCancel(signaled)
	for ready := cluster.Ready(); ; {
		select {
		case <-ready:
			ready = nil
			systemd.SdNotify(false, systemd.SdNotifyReady)
		case <-signaled.Done():
			if p.leave != nil {
				p.leave(ctx)
			}
			return cluster.Shutdown(ctx)
		case <-p.lost:
			return errors.Join(fmt.Errorf("%w; exiting", scyllastate.ErrLeaseLost), cluster.Shutdown(ctx))
		case <-cluster.Done():
			return nil
		}
	}
}
