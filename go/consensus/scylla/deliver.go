package scylla

import (
	"context"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
)

// unpinAttempts is how often an unpin may fail while Kubo is up, as it does with unpin_disable.
const unpinAttempts = 3

func (c *Consensus) call(ctx context.Context, component, method string, in, out any) error {
	return c.client.CallContext(ctx, "", component, method, in, out)
}

// deliver hands a change to the pin tracker. The tracker finds missing pins by itself, but forgets
// unpins when it stops, so an unpin counts as delivered only when Kubo has carried it out.
func (c *Consensus) deliver(ctx context.Context, pin api.Pin, removal bool) error {
	method := "Track" // which unpins a pin that is allocated to other peers
	if removal {
		method = "Untrack"
	} else if !pin.IsRemotePin(c.self) {
		return c.call(ctx, "PinTracker", method, pin, &struct{}{})
	}
	for attempt, failure := 0, ""; ; attempt++ {
		var held api.IPFSPinStatus
		if err := c.call(ctx, "IPFSConnector", "PinLsCid", pin, &held); err != nil {
			return err
		}
		if attempt == unpinAttempts {
			logger.Errorf("cannot unpin %s: %s", pin.Cid, failure)
			return nil
		}
		err := c.call(ctx, "PinTracker", method, pin, &struct{}{})
		if err != nil || !removal && held == api.IPFSPinStatusUnpinned {
			return err
		}
		if failure, err = c.awaitUnpin(ctx, pin.Cid); err != nil || failure == "" {
			return err
		}
	}
}

// awaitUnpin waits for the tracker's unpin operation and returns its error message, if it has one.
func (c *Consensus) awaitUnpin(ctx context.Context, cid api.Cid) (failure string, err error) {
	for delay := 2 * time.Millisecond; sleep(ctx, delay); delay = min(2*delay, pollInterval) {
		var info api.PinInfo
		if err := c.call(ctx, "PinTracker", "Status", cid, &info); err != nil {
			return "", err
		}
		switch info.Status {
		case api.TrackerStatusUnpinQueued, api.TrackerStatusUnpinning:
		case api.TrackerStatusUnpinError, api.TrackerStatusRemote:
			return info.Error, nil
		default:
			return "", nil
		}
	}
	return "", ctx.Err()
}
