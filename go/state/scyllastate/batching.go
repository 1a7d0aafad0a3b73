package scyllastate

// #include <pinfold.h>
import "C"

import (
	"context"
	"sync"
	"time"
	"unsafe"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
)

// ScyllaBatchingState is a state.BatchingState. It queues writes until Commit, or until a write
// finds BatchSize changes queued or the oldest one BatchTimeout old. Reads see only what was sent.
type ScyllaBatchingState struct {
	*ScyllaState
	flags   C.unsigned
	queueMu sync.Mutex
	queue   []entry
	oldest  time.Time
}

var _ state.BatchingState = (*ScyllaBatchingState)(nil)

type entry struct{ key, value []byte } // a nil value is a removal

// Batching returns a batching view that shares the connection of s.
func (s *ScyllaState) Batching() *ScyllaBatchingState { return &ScyllaBatchingState{ScyllaState: s} }

// Importing is Batching that also accepts CIDs that Kubo cannot pin, which an export can contain.
func (s *ScyllaState) Importing() *ScyllaBatchingState {
	return &ScyllaBatchingState{ScyllaState: s, flags: C.PINFOLD_UNPINNABLE}
}

// LoadOptions says which pins a bulk load accepts.
type LoadOptions struct {
	// Unpinnable accepts CIDs that Kubo cannot pin, such as IPNS names.
	Unpinnable bool
}

func (o LoadOptions) flags() C.unsigned {
	if o.Unpinnable {
		return C.PINFOLD_QUIET | C.PINFOLD_UNPINNABLE
	}
	return C.PINFOLD_QUIET
}

// Check returns the reason why a bulk load would refuse pin, or nil. It needs no database.
func (o LoadOptions) Check(pin api.Pin) error {
	value, err := pin.ProtoMarshal()
	if err != nil {
		return err
	}
	key := pin.Cid.Bytes()
	return invoke(context.Background(), func(c call) result {
		return C.pinfold_check_pin(c, pointer(key), C.size_t(len(key)), pointer(value), C.size_t(len(value)), o.flags())
	})
}

// Loading is Batching for a bulk load of pins that the peers already hold. Changes does not report
// its writes.
func (s *ScyllaState) Loading(o LoadOptions) *ScyllaBatchingState {
	return &ScyllaBatchingState{ScyllaState: s, flags: o.flags()}
}

// Add queues a pin.
func (b *ScyllaBatchingState) Add(ctx context.Context, pin api.Pin) error {
	value, err := pin.ProtoMarshal()
	if err != nil {
		return err
	}
	return b.put(ctx, entry{pin.Cid.Bytes(), value})
}

// Rm queues a removal.
func (b *ScyllaBatchingState) Rm(ctx context.Context, cid api.Cid) error {
	return b.put(ctx, entry{key: cid.Bytes()})
}

func (b *ScyllaBatchingState) put(ctx context.Context, e entry) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	b.queueMu.Lock()
	defer b.queueMu.Unlock()
	if len(b.queue) == 0 {
		b.oldest = time.Now()
	}
	b.queue = append(b.queue, e)
	if len(b.queue) < b.config.BatchSize && time.Since(b.oldest) < time.Duration(b.config.BatchTimeout) {
		return nil
	}
	return b.flush(ctx)
}

// Commit returns when all queued writes are durable. After an error they stay queued for another
// Commit, unless the error is a pin that cannot be stored.
func (b *ScyllaBatchingState) Commit(ctx context.Context) error {
	b.queueMu.Lock()
	defer b.queueMu.Unlock()
	return b.flush(ctx)
}

func (b *ScyllaBatchingState) flush(ctx context.Context) error {
	return b.stream(ctx, &callback{}, func(c call, _ unsafe.Pointer) result {
		batch := C.pinfold_batch_new(b.handle)
		defer C.pinfold_batch_free(batch)
		C.pinfold_batch_set_flags(batch, b.flags)
		var r result
		for _, e := range b.queue {
			r = C.pinfold_batch_put(c, batch, pointer(e.key), C.size_t(len(e.key)), pointer(e.value), C.size_t(len(e.value)))
			if r != C.PINFOLD_OK {
				break
			}
		}
		if r == C.PINFOLD_OK {
			r = C.pinfold_batch_commit(c, batch)
		}
		if r == C.PINFOLD_OK || r == C.PINFOLD_INVALID {
			b.queue = nil
		}
		return r
	})
}
