package scylla

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	ipfscluster "github.com/ipfs-cluster/ipfs-cluster"
	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"pinfold/go/state/scyllastate"
)

// ipfs-cluster expects a local state, and in several places only logs a failed read, so that a
// database outage looks like an empty pinset. This file carries such errors to the caller.

type watchKey struct{}

type readWatch struct {
	parent *readWatch
	first  atomic.Pointer[error]
}

// WatchReads returns a context, and a function that returns the first error of any read of the
// pinset that was made with that context.
func WatchReads(ctx context.Context) (context.Context, func() error) {
	w := &readWatch{}
	w.parent, _ = ctx.Value(watchKey{}).(*readWatch)
	return context.WithValue(ctx, watchKey{}, w), func() error {
		if err := w.first.Load(); err != nil {
			return *err
		}
		return nil
	}
}

func reportRead(ctx context.Context, err error) {
	if err == nil || errors.Is(err, state.ErrNotFound) || ctx.Err() != nil {
		return
	}
	err = fmt.Errorf("cannot read the pinset: %w", err)
	for w, _ := ctx.Value(watchKey{}).(*readWatch); w != nil; w = w.parent {
		w.first.CompareAndSwap(nil, &err)
	}
}

// watchedState reports its errors to WatchReads.
type watchedState struct{ state.ReadOnly }

func (s watchedState) Get(ctx context.Context, cid api.Cid) (api.Pin, error) {
	pin, err := s.ReadOnly.Get(ctx, cid)
	reportRead(ctx, err)
	return pin, err
}

func (s watchedState) Has(ctx context.Context, cid api.Cid) (bool, error) {
	has, err := s.ReadOnly.Has(ctx, cid)
	reportRead(ctx, err)
	return has, err
}

// List reports its error before it closes out, because callers finish as soon as out is closed.
func (s watchedState) List(ctx context.Context, out chan<- api.Pin) error {
	defer close(out)
	err := scyllastate.Each(ctx, s.ReadOnly, func(pin api.Pin) error {
		select {
		case out <- pin:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	reportRead(ctx, err)
	return err
}

// Tracker wraps a pin tracker so that its listings fail when the pinset cannot be read.
type Tracker struct{ ipfscluster.PinTracker }

// StatusAll implements ipfscluster.PinTracker.
func (t Tracker) StatusAll(ctx context.Context, filter api.TrackerStatus, out chan<- api.PinInfo) error {
	ctx, failure := WatchReads(ctx)
	if err := t.PinTracker.StatusAll(ctx, filter, out); err != nil {
		return err
	}
	return failure()
}

// RecoverAll implements ipfscluster.PinTracker.
func (t Tracker) RecoverAll(ctx context.Context, out chan<- api.PinInfo) error {
	ctx, failure := WatchReads(ctx)
	if err := t.PinTracker.RecoverAll(ctx, out); err != nil {
		return err
	}
	return failure()
}
