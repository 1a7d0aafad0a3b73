package main

import (
	"context"
	"runtime"
	"strings"
	"testing"

	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
)

// stalledStore keeps each goroutine that lists it alive until the test ends.
type stalledStore struct{ datastore.Batching }

func (stalledStore) Query(ctx context.Context, _ query.Query) (query.Results, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestOfflineDagReadsNothingInTheBackground(t *testing.T) {
	if _, err := offlineDag(t.Context(), stalledStore{datastore.NewMapDatastore()}); err != nil {
		t.Fatal(err)
	}
	buffer := make([]byte, 1<<20)
	if stacks := string(buffer[:runtime.Stack(buffer, true)]); strings.Contains(stacks, "boxo/blockstore") {
		t.Fatalf("a goroutine may outlive the datastore:\n%s", stacks)
	}
}
