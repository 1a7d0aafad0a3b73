package main

// This file reads the CRDT or Raft pinset of a stopped peer.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/boltdb/bolt"
	hraft "github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb"
	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/consensus/raft"
	"github.com/ipfs-cluster/ipfs-cluster/datastore/inmem"
	"github.com/ipfs-cluster/ipfs-cluster/state/dsstate"
	dscrdt "github.com/ipfs/go-ds-crdt"
)

// The log may end in changes that were never committed, so only Raft itself can apply it.
var errRaftLogAhead = errors.New("this peer did not stop cleanly, and its Raft log has changes that its snapshot lacks; " +
	"start it with ipfs-cluster-service beside the other peers, wait until it lists the pins, and stop it")

// withLocalPins calls use with the peer's pins. Those of a Raft peer are the pins of its last snapshot.
func (s *settings) withLocalPins(ctx context.Context, use func(pinSource) error) error {
	if s.GetConsensus() == "crdt" {
		return s.useCrdt(ctx, func(set *dscrdt.Datastore) error {
			st, err := dsstate.New(ctx, set, "", dsstate.DefaultHandle())
			if err != nil {
				return err
			}
			return use(pinsOf(ctx, st))
		})
	}
	st, err := raft.OfflineState(s.Configs().Raft, inmem.New())
	if err != nil {
		return err
	}
	return use(pinsOf(ctx, st))
}

// withAllLocalPins is withLocalPins, but fails if those are not the current pins.
func (s *settings) withAllLocalPins(ctx context.Context, use func(pinSource) error) error {
	if err := s.checkRaftLog(); err != nil {
		return err
	}
	return s.withLocalPins(ctx, use)
}

// hasLocalPins counts a Raft log that is ahead of the snapshot as having pins.
func (s *settings) hasLocalPins(ctx context.Context) (bool, error) {
	found := errors.New("found a pin")
	err := s.withAllLocalPins(ctx, func(pins pinSource) error {
		return pins(func(api.Pin) error { return found })
	})
	switch {
	case errors.Is(err, found) || errors.Is(err, errRaftLogAhead):
		return true, nil
	case err != nil:
		return false, fmt.Errorf("cannot check whether this peer has %s pins; stop it if it is running: %w", s.GetConsensus(), err)
	}
	return false, nil
}

// checkRaftLog returns errRaftLogAhead if the peer's Raft log has a pin or an unpin after its last snapshot.
func (s *settings) checkRaftLog() error {
	if s.GetConsensus() != "raft" {
		return nil
	}
	dir := s.Configs().Raft.GetDataFolder()
	path := filepath.Join(dir, "raft.db")
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	log, err := raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: &bolt.Options{ReadOnly: true, Timeout: time.Second}})
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	defer log.Close()
	saved, err := lastSnapshotIndex(dir)
	if err != nil {
		return err
	}
	last, err := log.LastIndex()
	for index := last; err == nil && index > saved; index-- {
		var entry hraft.Log
		if err = log.GetLog(index, &entry); err == nil && entry.Type == hraft.LogCommand {
			return errRaftLogAhead
		}
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// lastSnapshotIndex returns 0 if there is no snapshot.
func lastSnapshotIndex(dir string) (uint64, error) {
	store, err := hraft.NewFileSnapshotStore(dir, raft.RaftMaxSnapshots, nil)
	if err != nil {
		return 0, err
	}
	snapshots, err := store.List()
	if len(snapshots) == 0 {
		return 0, err
	}
	return snapshots[0].Index, err
}
