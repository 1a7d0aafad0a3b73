package scylla

import (
	"context"
	"errors"
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/api"
)

func TestAnUnpinWaitsOnlyForAnOutage(t *testing.T) {
	failure := errors.New("refused")
	for name, test := range map[string]struct {
		direct, absent, fails bool
		list, id, unpin       error
		unpins                int
	}{
		"pinned":                         {unpins: 1},
		"still being pinned":             {absent: true, unpins: 1},
		"Kubo is down":                   {list: failure, id: failure, fails: true},
		"pin/ls fails":                   {list: failure, unpins: 1},
		"pin/ls and pin/rm fail":         {list: failure, unpin: failure, unpins: unpinAttempts},
		"a direct pin after a recursive": {direct: true, unpins: 1},
		"a direct pin after a direct":    {direct: true, absent: true},
	} {
		unpins, pin := 0, api.PinCid(cidOf(1))
		if test.direct {
			direct(&pin)
		}
		err := deliverer{call: func(_ context.Context, _, method string, _, out any) error {
			switch method {
			case "PinLsCid":
				if test.absent {
					*out.(*api.IPFSPinStatus) = api.IPFSPinStatusUnpinned
				}
				return test.list
			case "ID":
				return test.id
			case "Untrack":
				unpins++
			case "Status":
				if info := out.(*api.PinInfo); test.unpin != nil {
					info.Status, info.Error = api.TrackerStatusUnpinError, test.unpin.Error()
				}
			}
			return nil
		}}.deliver(t.Context(), pin, true)
		if (err != nil) != test.fails || unpins != test.unpins {
			t.Errorf("%s: %d unpins, error %v", name, unpins, err)
		}
	}
}
