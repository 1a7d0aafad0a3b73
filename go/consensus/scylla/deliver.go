package scylla

import (
	"context"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
)

// unpinAttempts is how often an unpin may fail while Kubo is up, as it does with unpin_disable.
const unpinAttempts = 3

func (c *Consensus) call(ctx context.Context, component, method string, in, out any) error {
	return c.client.CallContext(ctx, "", component, method, in, out)
}

// deliverer drives the pin tracker and the IPFS connector of the peer self.
type deliverer struct {
	self peer.ID
	call func(ctx context.Context, component, method string, in, out any) error
}

// deliver hands a change to the pin tracker. The tracker finds missing pins by itself, but forgets
// unpins when it stops, so an unpin counts as delivered only when Kubo has carried it out.
func (d deliverer) deliver(ctx context.Context, pin api.Pin, removal bool) error {
	method := "Track" // which unpins a pin that is allocated to other peers
	superseded := removal && !holdsDAG(pin)
	if removal {
		method, pin = "Untrack", api.PinCid(pin.Cid)
	} else if !pin.IsRemotePin(d.self) {
		return d.call(ctx, "PinTracker", method, pin, &struct{}{})
	}
	for attempt, failure := 0, ""; ; attempt++ {
		absent, err := d.isAbsent(ctx, pin)
		if err != nil || superseded && absent {
			return err
		}
		if attempt == unpinAttempts {
			logger.Errorf("cannot unpin %s: %s", pin.Cid, failure)
			return nil
		}
		if err = d.call(ctx, "PinTracker", method, pin, &struct{}{}); err != nil || !removal && absent {
			return err
		}
		if failure, err = d.awaitUnpin(ctx, pin.Cid); err != nil || failure == "" {
			return err
		}
	}
}

// isAbsent reports whether Kubo says that it lacks the pin. It fails only while Kubo is down, because
// an error about one CID may never end.
func (d deliverer) isAbsent(ctx context.Context, pin api.Pin) (bool, error) {
	var held api.IPFSPinStatus
	if d.call(ctx, "IPFSConnector", "PinLsCid", pin, &held) == nil {
		return held == api.IPFSPinStatusUnpinned, nil
	}
	return false, d.call(ctx, "IPFSConnector", "ID", struct{}{}, &api.IPFSID{})
}

// awaitUnpin waits for the tracker's unpin operation and returns its error message, if it has one.
func (d deliverer) awaitUnpin(ctx context.Context, cid api.Cid) (failure string, err error) {
	for delay := 2 * time.Millisecond; sleep(ctx, delay); delay = min(2*delay, pollInterval) {
		var info api.PinInfo
		if err := d.call(ctx, "PinTracker", "Status", cid, &info); err != nil {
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
