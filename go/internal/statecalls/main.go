// Command statecalls makes the calls that bench/dropin measures, from 64 callers.
//
//	statecalls CONFIG
//
// CONFIG is the JSON of the state. It reads lines "OPERATION COUNT ...", and answers each in JSON.
// The operation add uses new CIDs, and get, has and rm use those of the last add.
package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"os"
	"sync"
	"sync/atomic"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"pinfold/go/state/scyllastate"
)

const callers = 64

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func newPins(n int) []api.Pin {
	pins := make([]api.Pin, n)
	for i := range pins {
		bytes := append([]byte{1, 0x55, 0x12, 32}, make([]byte, 32)...)
		rand.Read(bytes[4:])
		cid, err := api.CastCid(bytes)
		check(err)
		pins[i] = api.PinWithOpts(cid, api.PinOptions{Name: fmt.Sprint("x", i), ReplicationFactorMin: -1, ReplicationFactorMax: -1})
	}
	return pins
}

func apply(ctx context.Context, st state.State, operation string, pin api.Pin) error {
	switch operation {
	case "add":
		return st.Add(ctx, pin)
	case "get":
		_, err := st.Get(ctx, pin.Cid)
		return err
	case "has":
		has, err := st.Has(ctx, pin.Cid)
		if err == nil && !has {
			err = errors.New("a pin is missing")
		}
		return err
	case "rm":
		return st.Rm(ctx, pin.Cid)
	}
	return fmt.Errorf("unknown operation %q", operation)
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: statecalls CONFIG")
	}
	var cfg scyllastate.Config
	var pins []api.Pin
	ctx := context.Background()
	check(cfg.LoadJSON([]byte(os.Args[1])))
	st, err := scyllastate.New(ctx, &cfg)
	check(err)
	defer st.Close()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var operation string
		var n int
		_, err := fmt.Sscan(lines.Text(), &operation, &n)
		check(err)
		if operation == "add" {
			pins = newPins(n)
		}
		var taken atomic.Int64
		var running sync.WaitGroup
		for range callers {
			running.Go(func() {
				for i := taken.Add(1); i <= int64(n); i = taken.Add(1) {
					check(apply(ctx, st, operation, pins[i-1]))
				}
			})
		}
		running.Wait()
		fmt.Println(`{"failed": 0}`)
	}
}
