//go:build !race

package scyllastate

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/datastore/pebble"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs-cluster/ipfs-cluster/state/dsstate"
)

func BenchmarkState(b *testing.B) {
	const pins = 1000
	ctx, cfg := b.Context(), &pebble.Config{}
	check(b, cfg.Default())
	cfg.Folder = b.TempDir()
	store, err := pebble.New(cfg)
	check(b, err)
	defer store.Close()
	local, err := dsstate.New(ctx, store, "", dsstate.DefaultHandle())
	check(b, err)
	for name, st := range map[string]state.State{"pebble": local, "scylla": open(b)} {
		for _, op := range []struct {
			name string
			run  func(int) error
		}{
			{"Add", func(i int) error { return st.Add(ctx, fullPin(i)) }},
			{"Get", func(i int) error { _, err := st.Get(ctx, cidOf(i)); return err }},
			{"Has", func(i int) error { _, err := st.Has(ctx, cidOf(i)); return err }},
			{"List", func(int) error { return Each(ctx, st, func(api.Pin) error { return nil }) }},
			{"Rm", func(i int) error { return st.Rm(ctx, cidOf(i)) }},
		} {
			// One iteration is a pass of 16 goroutines over all pins, so use -benchtime 1x.
			b.Run(name+"/"+op.name, func(b *testing.B) {
				calls, total := int64(pins), pins
				if op.name == "List" {
					calls, total = 16, 16*pins
				}
				for b.Loop() {
					var next atomic.Int64
					var workers sync.WaitGroup
					for range 16 {
						workers.Go(func() {
							for i := next.Add(1); i <= calls; i = next.Add(1) {
								if err := op.run(int(i)); err != nil {
									b.Error(err)
								}
							}
						})
					}
					workers.Wait()
				}
				b.ReportMetric(float64(total*b.N)/b.Elapsed().Seconds(), "pins/s")
			})
		}
	}
}
