package scyllastate

import (
	"context"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
)

// Migrator copies a pinset between any two states. It removes nothing, so it may be repeated.
type Migrator struct {
	From state.ReadOnly
	To   state.State // committed if it is a state.BatchingState
}

// Migrate copies every pin and returns their number.
func (m Migrator) Migrate(ctx context.Context) (n int, err error) {
	if err = Each(ctx, m.From, func(pin api.Pin) error { n++; return m.To.Add(ctx, pin) }); err != nil {
		return 0, err
	}
	if batching, ok := m.To.(state.BatchingState); ok {
		err = batching.Commit(ctx)
	}
	return n, err
}

// Each calls f for every pin of st, and stops at the first error.
func Each(ctx context.Context, st state.ReadOnly, f func(api.Pin) error) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	pins, listed := make(chan api.Pin, 256), make(chan error, 1)
	go func() { listed <- st.List(ctx, pins) }()
	for pin := range pins { // drained to the end, because dsstate blocks in its send
		if err != nil {
			continue
		}
		if err = f(pin); err != nil {
			cancel()
		}
	}
	if err != nil {
		return err
	}
	return <-listed
}
