package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/api/rest"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/urfave/cli"

	"pinfold/go/consensus/scylla"
	"pinfold/go/state/scyllastate"
)

// pinSource calls each for every pin of a pinset.
type pinSource func(each func(api.Pin) error) error

func pinsOf(ctx context.Context, st state.ReadOnly) pinSource {
	return func(each func(api.Pin) error) error { return scyllastate.Each(ctx, st, each) }
}

// migration holds the flags of state migrate that concern the pins.
type migration struct {
	load                         scyllastate.LoadOptions
	skipRefused, resume, replace bool
	database                     *scyllastate.Config
}

func migrate(ctx context.Context, f folder, c *cli.Context) error {
	m := migration{load: scyllastate.LoadOptions{Unpinnable: c.Bool("carry-unpinnable")},
		skipRefused: c.Bool("skip-refused"), resume: c.Bool("resume"), replace: c.Bool("replace")}
	for _, pair := range [][2]string{{"resume", "replace"}, {"config-only", "resume"}, {"config-only", "replace"}, {"config-only", "dry-run"}} {
		if c.Bool(pair[0]) && c.Bool(pair[1]) {
			return usageError{fmt.Errorf("--%s cannot be combined with --%s", pair[0], pair[1])}
		}
	}
	cfg, err := readScyllaConfig(c.String("scylla-config"))
	if err != nil {
		return err
	}
	s, err := f.load()
	switch {
	case err != nil:
		return err
	case s.scylla != nil:
		return fmt.Errorf("%s already uses scylla", f)
	case s.Manager().Source != "":
		return fmt.Errorf("%s loads its configuration from %s; save that as service.json first", f, s.Manager().Source)
	case c.String("scylla-config") != "":
	case s.requested != nil:
		cfg = s.requested
	case m.replace || !c.Bool("dry-run"):
		return errors.New("state migrate needs --scylla-config FILE, or a state section in service.json")
	}
	m.database = &cfg.Config
	if c.Bool("dry-run") {
		return m.dryRun(ctx, f, s)
	}
	err = f.lock()
	if err == nil && !c.Bool("config-only") {
		err = s.withAllLocalPins(ctx, func(pins pinSource) error { return m.copyPins(ctx, c, pins) })
	}
	if err != nil {
		return err
	}
	s.carryTrust(cfg)
	old, err := f.sectionsToKeep() // the way back
	if err == nil {
		err = f.writeSections("service.json."+s.GetConsensus(), old)
	}
	if err == nil {
		err = f.startFollowing(ctx, s)
	}
	if err != nil {
		return err
	}
	return f.useScylla(cfg)
}

// startFollowing sets the peer's position in the change feed. A peer that already runs by its state
// section keeps its position, or it would miss the unpins since it stopped.
func (f folder) startFollowing(ctx context.Context, s *settings) error {
	if s.requested != nil && scylla.HasPosition(string(f)) {
		if hasPins, err := s.hasLocalPins(ctx); err != nil || !hasPins {
			return err
		}
	}
	return scylla.FollowFromNow(string(f))
}

// check prints every pin that would be refused, and returns the number of the others.
func (m migration) check(pins pinSource) (accepted int, err error) {
	refused := 0
	err = pins(func(pin api.Pin) error {
		if why := m.load.Check(pin); why != nil {
			refused++
			fmt.Printf("Refused %s: %s\n", pin.Cid, why)
		} else {
			accepted++
		}
		return nil
	})
	if err == nil && refused > 0 && !m.skipRefused {
		err = fmt.Errorf("%d of %d pins would be refused, so nothing was changed; remove them, leave them out with "+
			"--skip-refused, or keep those that only Kubo cannot pin with --carry-unpinnable", refused, accepted+refused)
	}
	return accepted, err
}

// surplus prints and returns the CIDs in the database that are not among pins.
func surplus(ctx context.Context, pins pinSource, to state.ReadOnly) (cids []api.Cid, err error) {
	kept := map[api.Cid]bool{}
	if err := pins(func(pin api.Pin) error { kept[pin.Cid] = true; return nil }); err != nil {
		return nil, err
	}
	err = scyllastate.Each(ctx, to, func(pin api.Pin) error {
		if len(kept) == 0 {
			return errors.New("this peer has no pins, so --replace would remove the whole pinset; migrate from a peer whose state is complete")
		}
		if !kept[pin.Cid] {
			cids = append(cids, pin.Cid)
			fmt.Printf("Only in the database: %s %q\n", pin.Cid, pin.Name)
		}
		return nil
	})
	return cids, err
}

func (m migration) dryRun(ctx context.Context, f folder, s *settings) error {
	report := func(pins pinSource) error {
		n, err := m.check(pins)
		if err != nil {
			return err
		}
		if m.replace {
			to, err := scyllastate.New(ctx, m.database)
			if err != nil {
				return err
			}
			defer to.Close()
			cids, err := surplus(ctx, pins, to)
			if err != nil {
				return err
			}
			fmt.Printf("Would remove %d pins.\n", len(cids))
		}
		fmt.Printf("Would copy %d pins.\n", n)
		return nil
	}
	err := f.lock()
	if errors.Is(err, errLocked) {
		return report(func(each func(api.Pin) error) error {
			if err := listRunningPeer(ctx, s.Configs().Restapi, each); err != nil {
				return fmt.Errorf("cannot list the pins of the running peer: %w", err)
			}
			return nil
		})
	}
	if err != nil {
		return err
	}
	return s.withAllLocalPins(ctx, report)
}

// listRunningPeer reads the pinset from the peer's own REST API.
func listRunningPeer(ctx context.Context, cfg *rest.Config, each func(api.Pin) error) error {
	if len(cfg.HTTPListenAddr) == 0 {
		return errors.New("its REST API has no HTTP address")
	}
	network, address, err := manet.DialArgs(cfg.HTTPListenAddr[0])
	if err != nil {
		return err
	}
	dial := (&net.Dialer{}).DialContext
	if cfg.TLS != nil {
		dial = (&tls.Dialer{Config: trustOnly(cfg.TLS.Certificates[0])}).DialContext
	}
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx, network, address) }}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/allocations?filter=all", nil)
	if err != nil {
		return err
	}
	for user, password := range cfg.BasicAuthCredentials { // every user has the same rights
		request.SetBasicAuth(user, password)
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode/100 != 2 {
		return errors.New(response.Status)
	}
	if err := decodePins(json.NewDecoder(response.Body), each); err != nil {
		return err
	}
	if failure := response.Trailer.Get("X-Stream-Error"); failure != "" {
		return errors.New(failure)
	}
	return nil
}

// trustOnly accepts exactly that certificate, which need not name the listen address.
func trustOnly(certificate tls.Certificate) *tls.Config {
	return &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(c tls.ConnectionState) error {
		if !bytes.Equal(c.PeerCertificates[0].Raw, certificate.Certificate[0]) {
			return errors.New("its certificate differs from ssl_cert_file")
		}
		return nil
	}}
}

// removals returns the CIDs to remove from the database, once the operator has agreed.
func (m migration) removals(ctx context.Context, c *cli.Context, pins pinSource, to state.ReadOnly) ([]api.Cid, error) {
	if m.resume {
		return nil, nil
	}
	if !m.replace {
		return nil, scyllastate.Each(ctx, to, func(api.Pin) error {
			return errors.New("the database already holds a pinset; pass --resume to complete an interrupted migration, " +
				"--replace to migrate again after going back, or --config-only if another peer has copied the pins")
		})
	}
	cids, err := surplus(ctx, pins, to)
	if err == nil && len(cids) > 0 && !confirmed(c, fmt.Sprintf("These %d pins will be removed, because this peer does not have them.", len(cids))) {
		err = errors.New("nothing was changed; migrate from a peer whose state is complete, or pass --force to remove those pins")
	}
	return cids, err
}

// copyPins announces nothing, because the peers' Kubo nodes already hold the pins.
func (m migration) copyPins(ctx context.Context, c *cli.Context, pins pinSource) error {
	n, err := m.check(pins)
	if err != nil {
		return err
	}
	to, err := scyllastate.New(ctx, m.database)
	if err != nil {
		return err
	}
	defer to.Close()
	removed, err := m.removals(ctx, c, pins, to)
	if err != nil {
		return err
	}
	batch := to.Loading(m.load)
	err = pins(func(pin api.Pin) error {
		if m.load.Check(pin) != nil {
			return nil
		}
		return batch.Add(ctx, pin)
	})
	for i := 0; err == nil && i < len(removed); i++ {
		err = batch.Rm(ctx, removed[i])
	}
	if err == nil {
		err = batch.Commit(ctx)
	}
	if err != nil {
		return fmt.Errorf("%w; run the command again with --resume, or with --replace if it was given", err)
	}
	fmt.Printf("Copied %d pins.\n", n)
	if m.replace {
		fmt.Printf("Removed %d pins.\n", len(removed))
	}
	return nil
}
