package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	ipfslite "github.com/hsanjuan/ipfs-lite"
	"github.com/ipfs-cluster/ipfs-cluster/cmdutils"
	"github.com/ipfs-cluster/ipfs-cluster/consensus/crdt"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/namespace"
	dscrdt "github.com/ipfs/go-ds-crdt"
	"github.com/urfave/cli"
)

// withCrdt runs a command on the CRDT datastore of a stopped peer.
func withCrdt(run func(context.Context, *dscrdt.Datastore, *cli.Context) error) action {
	return func(ctx context.Context, f folder, c *cli.Context) error {
		s, err := f.load()
		if err != nil {
			return err
		}
		if s.scylla != nil || s.GetConsensus() != "crdt" {
			return fmt.Errorf("%s does not use the crdt consensus", f)
		}
		if err := f.lock(); err != nil {
			return err
		}
		return s.useCrdt(ctx, func(set *dscrdt.Datastore) error { return run(ctx, set, c) })
	}
}

// offlineDag has no block cache, because a goroutine that nothing waits for fills the cache's filter.
func offlineDag(ctx context.Context, blocks datastore.Batching) (*ipfslite.Peer, error) {
	return ipfslite.New(ctx, blocks, nil, nil, nil, &ipfslite.Config{Offline: true, UncachedBlockstore: true})
}

// useCrdt opens the CRDT datastore for the time of one call. Unlike ipfs-cluster's offline state, it
// leaves no goroutine behind that would use the closed datastore.
func (s *settings) useCrdt(ctx context.Context, use func(*dscrdt.Datastore) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	manager, err := cmdutils.NewStateManagerWithHelper(s.ConfigHelper)
	if err != nil {
		return err
	}
	store, err := manager.GetStore()
	if err != nil {
		return err
	}
	defer store.Close()
	batching, ok := store.(datastore.Batching)
	if !ok {
		return errors.New("the datastore does not support batches")
	}
	root := datastore.NewKey(s.Configs().Crdt.DatastoreNamespace)
	blocks := namespace.Wrap(batching, root.ChildString(crdt.BlocksNs))
	dag, err := offlineDag(ctx, blocks)
	if err != nil {
		return err
	}
	options := dscrdt.DefaultOptions()
	options.RepairInterval = 0
	set, err := dscrdt.New(batching, root, dag, nil, options)
	if err != nil {
		return err
	}
	defer set.Close()
	return use(set)
}

func crdtInfo(ctx context.Context, set *dscrdt.Datastore, _ *cli.Context) error {
	stats := set.InternalStats(ctx)
	_, err := fmt.Printf("Number of heads: %d. Current max-height: %d. Dirty: %t\nHeads: %s\n",
		len(stats.Heads), stats.MaxHeight, set.IsDirty(ctx), stats.Heads)
	return err
}

func crdtDot(ctx context.Context, set *dscrdt.Datastore, c *cli.Context) error {
	return writeOutput(c.String("file"), func(w io.Writer) error { return set.DotDAG(ctx, w) })
}

func crdtMarkDirty(ctx context.Context, set *dscrdt.Datastore, _ *cli.Context) error {
	set.MarkDirty(ctx)
	return nil
}

func crdtMarkClean(ctx context.Context, set *dscrdt.Datastore, _ *cli.Context) error {
	set.MarkClean(ctx)
	return nil
}
