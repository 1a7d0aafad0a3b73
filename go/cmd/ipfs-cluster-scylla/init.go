package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	ipfscluster "github.com/ipfs-cluster/ipfs-cluster"
	"github.com/ipfs-cluster/ipfs-cluster/cmdutils"
	"github.com/ipfs-cluster/ipfs-cluster/pstoremgr"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
	"github.com/urfave/cli"
)

// parseAddresses reads comma-separated lists of multiaddresses.
func parseAddresses(lists ...string) (addresses []multiaddr.Multiaddr, err error) {
	for text := range strings.FieldsFuncSeq(strings.Join(lists, ","), func(r rune) bool { return r == ',' }) {
		address, err := multiaddr.NewMultiaddr(strings.TrimSpace(text))
		if err != nil {
			return nil, usageError{err}
		}
		addresses = append(addresses, address)
	}
	return addresses, nil
}

// ask prints a question and returns the next word on stdin, which is empty at the end of a line.
func ask(question string) (answer string) {
	fmt.Fprint(os.Stderr, question, " ")
	fmt.Scanln(&answer)
	return answer
}

func confirmed(c *cli.Context, warning string) bool {
	return c.Bool("force") || strings.EqualFold(ask(warning+" Continue? [y/n]:"), "y")
}

func randomizePorts(c *cmdutils.Configs) (err error) {
	for _, list := range []*[]multiaddr.Multiaddr{
		&c.Cluster.ListenAddr, &c.Restapi.HTTPListenAddr, &c.Pinsvcapi.HTTPListenAddr, &c.Ipfsproxy.ListenAddr,
	} {
		if *list, err = cmdutils.RandomizePorts(*list); err != nil {
			return err
		}
	}
	return nil
}

// configure fills h with the defaults, the environment and the flags of init.
func configure(h *cmdutils.ConfigHelper, c *cli.Context, trusted []peer.ID) (err error) {
	configs := h.Configs()
	h.Manager().Source = c.Args().First()
	if err = h.Manager().Default(); err == nil && c.Bool("randomports") {
		err = randomizePorts(configs)
	}
	if err == nil {
		err = h.Manager().ApplyEnvVars()
	}
	if err == nil && c.Bool("custom-secret") && c.NArg() == 0 {
		configs.Cluster.Secret, err = ipfscluster.DecodeClusterSecret(ask("Cluster secret (32 bytes in hex):"))
	}
	if len(trusted) > 0 {
		configs.Crdt.TrustAll, configs.Crdt.TrustedPeers, configs.Raft.InitPeerset = false, trusted, trusted
	}
	return err
}

func initialize(ctx context.Context, f folder, c *cli.Context) error {
	kind := c.String("consensus")
	base, ok := map[string]string{"scylla": "crdt", "crdt": "crdt", "raft": "raft"}[kind]
	if !ok {
		return fmt.Errorf("unknown consensus %q; expected scylla, crdt or raft", kind)
	}
	if !slices.Contains([]string{"pebble", "badger", "badger3", "leveldb"}, c.String("datastore")) {
		return fmt.Errorf("unknown datastore %q; expected pebble, badger, badger3 or leveldb", c.String("datastore"))
	}
	addresses, err := parseAddresses(c.String("peers"))
	if err != nil {
		return err
	}
	peers, err := peer.AddrInfosFromP2pAddrs(addresses...)
	if err != nil {
		return fmt.Errorf("--peers: %w", err)
	}
	cfg, err := readScyllaConfig(c.String("scylla-config"))
	if err == nil {
		err = cfg.Validate()
	}
	if err != nil {
		return err
	}
	if _, err := os.Stat(f.path("service.json")); err == nil {
		if err := f.lock(); err != nil {
			return err
		}
		if !confirmed(c, "The configuration will be overwritten.") {
			return errors.New(f.path("service.json") + " already exists; pass --force to overwrite it")
		}
	}
	trusted := ipfscluster.PeersFromMultiaddrs(addresses)
	h := cmdutils.NewConfigHelper(f.path("service.json"), f.path("identity.json"), base, c.String("datastore"))
	steps := []func() error{
		func() error { return configure(h, c, trusted) },
		h.SaveConfigToDisk,
		func() error {
			return pstoremgr.New(ctx, nil, h.Configs().Cluster.GetPeerstorePath()).SavePeerstore(peers)
		},
	}
	if _, err := os.Stat(f.path("identity.json")); err != nil {
		steps = append(steps, h.Identity().Default, h.Identity().ApplyEnvVars, h.SaveIdentityToDisk)
	}
	if kind == "scylla" && c.NArg() == 0 { // a remote configuration names its own consensus
		steps = append(steps, func() error {
			(&settings{ConfigHelper: h}).carryTrust(cfg)
			return f.useScylla(cfg)
		})
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	if c.NArg() > 0 {
		kind = "remotely configured"
	}
	fmt.Fprintf(os.Stderr, "Created a %s peer in %s.\n", kind, f)
	return nil
}
