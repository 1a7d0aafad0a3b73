package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/cmdutils"

	"pinfold/go/consensus/scylla"
	"pinfold/go/state/scyllastate"
)

// local returns the manager of a crdt or raft pinset, which needs the peer to be stopped.
func (f folder) local(s *settings) (cmdutils.StateManager, error) {
	if err := f.lock(); err != nil {
		return nil, err
	}
	return cmdutils.NewStateManagerWithHelper(s.ConfigHelper)
}

// withState calls shared or local, whichever matches the consensus of the folder.
func (f folder) withState(ctx context.Context, shared func(*scyllastate.ScyllaState) error, local func(cmdutils.StateManager) error) error {
	s, err := f.load()
	if err != nil {
		return err
	}
	if s.scylla == nil {
		manager, err := f.local(s)
		if err != nil {
			return err
		}
		return local(manager)
	}
	st, err := scyllastate.New(ctx, &s.scylla.Config)
	if err != nil {
		return err
	}
	defer st.Close()
	return shared(st)
}

func export(ctx context.Context, f folder, args []string) error {
	if len(args) > 0 {
		return errors.New("state export takes no arguments; redirect its output")
	}
	out := bufio.NewWriter(os.Stdout)
	err := f.withState(ctx, func(st *scyllastate.ScyllaState) error {
		return scyllastate.Each(ctx, st, func(pin api.Pin) error { return json.NewEncoder(out).Encode(pin) })
	}, func(m cmdutils.StateManager) error { return m.ExportState(out) })
	return errors.Join(err, out.Flush())
}

func importPins(ctx context.Context, f folder, args []string) (err error) {
	in := os.Stdin
	if len(args) > 0 {
		if in, err = os.Open(args[0]); err != nil {
			return err
		}
		defer in.Close()
	}
	return f.withState(ctx, func(st *scyllastate.ScyllaState) error {
		batch, decoder := st.Batching(), json.NewDecoder(in)
		for n := 1; ; n++ {
			var pin api.Pin
			err := decoder.Decode(&pin)
			if err == io.EOF {
				return batch.Commit(ctx)
			}
			if err == nil {
				err = batch.Add(ctx, pin)
			}
			if err != nil {
				return fmt.Errorf("import stopped at pin %d: %w", n, err)
			}
		}
	}, func(m cmdutils.StateManager) error { return m.ImportState(in, api.PinOptions{}) })
}

func migrate(ctx context.Context, f folder, args []string) error {
	flags := flag.NewFlagSet("state migrate", flag.ExitOnError)
	file := flags.String("scylla-config", "", "JSON `file` with the database settings")
	configOnly := flags.Bool("config-only", false, "copy no pins, because another peer already did")
	flags.Parse(args)
	if *file == "" {
		return errors.New("state migrate needs --scylla-config FILE")
	}
	cfg, err := readScyllaConfig(*file)
	if err != nil {
		return err
	}
	s, err := f.load()
	if err != nil {
		return err
	}
	if s.scylla != nil {
		return fmt.Errorf("%s already uses scylla", f)
	}
	manager, err := f.local(s)
	if err == nil && !*configOnly {
		err = copyPins(ctx, manager, &cfg.Config)
	}
	if err != nil {
		return err
	}
	if crdt := s.Configs().Crdt; s.GetConsensus() == "crdt" && !crdt.TrustAll {
		cfg.TrustedPeers = api.PeersToStrings(crdt.TrustedPeers)
	}
	old, err := os.ReadFile(f.path("service.json"))
	if err == nil {
		err = os.WriteFile(f.path("service.json."+s.GetConsensus()), old, 0o600)
	}
	if err == nil {
		err = scylla.FollowFromNow(string(f))
	}
	if err != nil {
		return err
	}
	return f.useScylla(cfg)
}

func copyPins(ctx context.Context, manager cmdutils.StateManager, cfg *scyllastate.Config) error {
	store, err := manager.GetStore()
	if err != nil {
		return err
	}
	defer store.Close()
	from, err := manager.GetOfflineState(store)
	if err != nil {
		return err
	}
	to, err := scyllastate.New(ctx, cfg)
	if err != nil {
		return err
	}
	defer to.Close()
	n, err := scyllastate.Migrator{From: from, To: to.Batching()}.Migrate(ctx)
	if err == nil {
		fmt.Printf("Copied %d pins.\n", n)
	}
	return err
}
