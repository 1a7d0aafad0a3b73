// Command ipfs-cluster-scylla is an ipfs-cluster peer that can keep its pinset in ScyllaDB.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	ipfscluster "github.com/ipfs-cluster/ipfs-cluster"
)

const usage = `Usage: ipfs-cluster-scylla [-c DIR] COMMAND

  init [--consensus scylla|crdt|raft] [--scylla-config FILE]   Create a configuration and an identity.
  daemon [--bootstrap MULTIADDR,...]                           Run the peer.
  state export                                                 Print the pinset as JSON lines.
  state import [FILE]                                          Add the pins of an export.
  state migrate --scylla-config FILE [--config-only]           Switch a crdt or raft peer to scylla.

DIR defaults to $IPFS_CLUSTER_PATH, then to ~/.ipfs-cluster.
`

var commands = map[string]func(context.Context, folder, []string) error{
	"init": initialize, "daemon": daemon,
	"state export": export, "state import": importPins, "state migrate": migrate,
}

func main() {
	home, _ := os.UserHomeDir() // without one, the default is relative
	dir := cmp.Or(os.Getenv("IPFS_CLUSTER_PATH"), filepath.Join(home, ".ipfs-cluster"))
	flag.StringVar(&dir, "c", dir, "")
	flag.StringVar(&dir, "config", dir, "")
	flag.Usage = func() { fmt.Fprint(os.Stderr, usage) }
	flag.Parse()
	for name, level := range ipfscluster.LoggingFacilities {
		ipfscluster.SetFacilityLogLevel(name, level)
	}
	name, words := flag.Arg(0), 1
	if name == "state" {
		name, words = name+" "+flag.Arg(1), 2
	}
	if commands[name] == nil {
		fmt.Fprintf(os.Stderr, "Unknown command %q.\n%s", name, usage)
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal kills the process
	if err := commands[name](ctx, folder(dir), flag.Args()[words:]); err != nil {
		fmt.Fprintln(os.Stderr, "ipfs-cluster-scylla:", err)
		os.Exit(1)
	}
}
