package scyllastate

/*
#cgo pkg-config: pinfold
#include <pinfold.h>
#include <stdlib.h>
extern int goBytes(void *, void *, size_t);
extern int goChange(void *, void *, size_t, int64_t, int, uint64_t);
extern ptrdiff_t goRead(void *, void *, size_t);
*/
import "C"

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime/cgo"
	"time"
	"unsafe"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
)

var (
	// ErrUnknownOutcome wraps a timeout. The change may have been written and may be repeated.
	ErrUnknownOutcome = errors.New("outcome unknown")
	// ErrClosed is returned by a state after Close.
	ErrClosed = errors.New("the state is closed")
	// ErrLeaseExpired means that writes fail until the database is reachable again.
	ErrLeaseExpired = errors.New("the lease on the keyspace has expired")
	// ErrClockJump means that writes fail until the clock returns or the database's clock confirms it.
	ErrClockJump = errors.New("this machine's clock has jumped and the database's has not; set it back, or restart this process if the new time is right")
	// ErrLeaseLost means that the state is unusable and must be closed.
	ErrLeaseLost = errors.New("the lease on the keyspace was lost to another process")

	bytesFn  = (*C.pinfold_bytes_fn)(C.goBytes)
	changeFn = (*C.pinfold_change_id_fn)(C.goChange)
	readFn   = (*C.pinfold_read_fn)(C.goRead)
)

type (
	call   = *C.struct_pinfold_call
	result = C.enum_pinfold_result
)

// invoke runs one library call, which ctx cancels, and translates its result.
func invoke(ctx context.Context, f func(call) result) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	c := C.pinfold_call_new()
	defer C.pinfold_call_free(c)
	canceled := make(chan struct{})
	stop := context.AfterFunc(ctx, func() { C.pinfold_call_cancel(c); close(canceled) })
	r := f(c)
	if !stop() {
		<-canceled
	}
	switch {
	case r == C.PINFOLD_OK:
		return nil
	case r == C.PINFOLD_NOT_FOUND:
		return state.ErrNotFound // ipfs-cluster compares with ==
	case r == C.PINFOLD_CANCELED && ctx.Err() != nil:
		return ctx.Err()
	case r == C.PINFOLD_UNKNOWN:
		return fmt.Errorf("%w: %s", ErrUnknownOutcome, C.GoString(C.pinfold_call_error(c)))
	}
	return errors.New(C.GoString(C.pinfold_call_error(c)))
}

// callback holds the Go side of a streaming call, and the error that ended it.
type callback struct {
	bytes  func([]byte) error
	change func(Change, uint64) error
	reader io.Reader
	err    error
}

func callbackOf(p unsafe.Pointer) *callback { return (*(*cgo.Handle)(p)).Value().(*callback) }

func (cb *callback) status(err error) C.int {
	if cb.err = err; err != nil {
		return 1
	}
	return 0
}

//export goBytes
func goBytes(p, data unsafe.Pointer, n C.size_t) C.int {
	cb := callbackOf(p)
	return cb.status(cb.bytes(C.GoBytes(data, C.int(n))))
}

//export goChange
func goChange(p, data unsafe.Pointer, n C.size_t, at C.int64_t, removal C.int, id C.uint64_t) C.int {
	cb := callbackOf(p)
	cid, err := api.CastCid(C.GoBytes(data, C.int(n)))
	if err == nil {
		err = cb.change(Change{Cid: cid, At: time.UnixMicro(int64(at)), Removal: removal != 0}, uint64(id))
	}
	return cb.status(err)
}

//export goRead
func goRead(p, out unsafe.Pointer, size C.size_t) C.ptrdiff_t {
	cb := callbackOf(p)
	n, err := io.ReadAtLeast(cb.reader, unsafe.Slice((*byte)(out), size), 1)
	if err != io.EOF && cb.status(err) != 0 {
		return -1
	}
	return C.ptrdiff_t(n)
}

func pointer(b []byte) unsafe.Pointer { return unsafe.Pointer(unsafe.SliceData(b)) }

// withStrings passes f a NULL-terminated C copy of list.
func withStrings(list []string, f func([]*C.char) result) result {
	copies := make([]*C.char, len(list)+1)
	for i, s := range list {
		copies[i] = C.CString(s)
		defer C.free(unsafe.Pointer(copies[i]))
	}
	return f(copies)
}

func checkConfig(text string, env []string) error {
	return invoke(context.Background(), func(c call) result {
		return withStrings(append([]string{text}, env...), func(s []*C.char) result {
			return C.pinfold_check_config(c, s[0], &s[1])
		})
	})
}
