package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	ipfscluster "github.com/ipfs-cluster/ipfs-cluster"
	"github.com/ipfs-cluster/ipfs-cluster/allocator/balanced"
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
	"github.com/multiformats/go-multiaddr"

	"pinfold/go/consensus/scylla"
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

func daemon(ctx context.Context, f folder, args []string) error {
	var seeds []multiaddr.Multiaddr
	flags := flag.NewFlagSet("daemon", flag.ExitOnError)
	flags.Func("bootstrap", "comma-separated `multiaddresses` of peers to join", func(list string) error {
		for text := range strings.SplitSeq(list, ",") {
			seed, err := multiaddr.NewMultiaddr(text)
			if err != nil {
				return err
			}
			seeds = append(seeds, seed)
		}
		return nil
	})
	flags.Parse(args)
	s := must(f.load())
	if err := f.lock(); err != nil {
		return err
	}
	c, running := s.Configs(), context.WithoutCancel(ctx) // components outlive the signal until Shutdown
	s.SetupTracing(false)
	if err := observations.SetupMetrics(c.Metrics); err != nil {
		return err
	}
	if !s.has(config.Allocator, c.BalancedAlloc) {
		c.BalancedAlloc.AllocateBy = []string{"freespace"}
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

	var consensus ipfscluster.Consensus
	var members pubsubmon.PeersFunc
	ipfscluster.ReadyTimeout = 24 * time.Hour // crdt may first have to upgrade its datastore
	switch {
	case s.scylla != nil:
		consensus = must(scylla.New(ctx, host.ID(), s.scylla))
	case s.GetConsensus() == "crdt":
		consensus = must(crdt.New(host, dht, pubsub, c.Crdt, store))
	default:
		consensus = must(raft.NewConsensus(host, c.Raft, store, len(seeds) > 0))
		members, ipfscluster.ReadyTimeout = consensus.Peers, 2*c.Raft.WaitForLeaderTimeout
	}
	cluster := must(ipfscluster.NewCluster(running, host, bandwidth, dht, c.Cluster, store, consensus,
		s.apis(running),
		must(ipfshttp.NewConnector(c.Ipfshttp)),
		stateless.New(c.Statelesstracker, host.ID(), c.Cluster.Peername, consensus.State),
		must(pubsubmon.New(running, c.Pubsubmon, pubsub, members)),
		must(balanced.New(c.BalancedAlloc)),
		s.informers(),
		must(observations.SetupTracing(c.Tracing))))
	go func() {
		for _, seed := range seeds {
			if err := cluster.Join(ctx, seed); err != nil {
				fmt.Fprintf(os.Stderr, "ipfs-cluster-scylla: cannot join %s: %s\n", seed, err)
			}
		}
	}()
	select {
	case <-ctx.Done():
		return cluster.Shutdown(running)
	case <-cluster.Done():
		return nil
	}
}
