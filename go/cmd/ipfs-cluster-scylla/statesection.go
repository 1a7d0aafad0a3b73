package main

// A service.json selects ScyllaDB in consensus.scylla, or in its state section:
//
//	{"state": {"datastore": "scylladb", "scylladb": {...}}}  or  {"scylladb": {...}}
//
// ipfs-cluster ignores the state section, so a peer that has one may still hold CRDT or Raft pins.

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"pinfold/go/consensus/scylla"
)

const sourceTimeout = time.Minute

// stateSection holds the parts of a service.json that make up its state section.
type stateSection struct {
	State    map[string]json.RawMessage `json:"state"`
	ScyllaDB json.RawMessage            `json:"scylladb"`
}

// namesOtherDatastore reports whether state.datastore is set to anything but ScyllaDB.
func (s stateSection) namesOtherDatastore() bool {
	return s.State["datastore"] != nil && !strings.EqualFold(string(s.State["datastore"]), `"scylladb"`)
}

// database returns the settings of the database, or nil if the section does not select ScyllaDB.
func (s stateSection) database() json.RawMessage {
	switch {
	case s.namesOtherDatastore():
		return nil
	case s.State["scylladb"] != nil:
		return s.State["scylladb"]
	case s.ScyllaDB == nil && s.State["datastore"] != nil:
		return json.RawMessage("{}")
	}
	return s.ScyllaDB
}

// checkKeys refuses a setting that is not inside state.scylladb, because its default would apply.
func (s stateSection) checkKeys() error {
	for key := range s.State {
		if key != "datastore" && key != "scylladb" {
			return fmt.Errorf(`unknown key %q in the state section; the settings belong in its "scylladb" object`, key)
		}
	}
	return nil
}

// readStateSection reads service.json. If that has no section, it reads the URL that is its source.
func (f folder) readStateSection(source string) (section stateSection, err error) {
	raw, err := os.ReadFile(f.path("service.json"))
	if err == nil {
		err = json.Unmarshal(raw, &section)
	}
	isMissing := len(section.State) == 0 && section.ScyllaDB == nil
	if err != nil || source == "" || !isMissing {
		return section, err
	}
	if raw, err = download(source); err == nil {
		err = json.Unmarshal(raw, &section)
	}
	return section, err
}

func download(url string) ([]byte, error) {
	response, err := (&http.Client{Timeout: sourceTimeout}).Get(url)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode/100 != 2 {
		return nil, fmt.Errorf("%s: %s", url, response.Status)
	}
	return io.ReadAll(response.Body)
}

// loadStateSection sets s.requested if the section selects ScyllaDB and consensus.scylla is missing.
func (f folder) loadStateSection(s *settings) error {
	section, err := f.readStateSection(s.Manager().Source)
	switch {
	case err != nil:
		return err
	case section.namesOtherDatastore():
		warn(`state.datastore is %s and not "scylladb", so the state section of service.json is ignored`, section.State["datastore"])
		return nil
	case section.database() == nil:
		if len(section.State) > 0 {
			warn(`state.datastore and state.scylladb are missing, so the state section of service.json is ignored`)
		}
		return nil
	case s.scylla != nil:
		warn("service.json has consensus.scylla, so its state section is ignored")
		return nil
	}
	if err := section.checkKeys(); err != nil {
		return err
	}
	cfg := newScyllaConfig()
	cfg.SetBaseDir(string(f))
	s.carryTrust(cfg)
	s.requested = cfg
	return cfg.Config.LoadJSON(section.database())
}

// carryTrust makes cfg trust the peers that the crdt section trusts. Raft peers trust each other.
func (s *settings) carryTrust(cfg *scylla.Config) {
	if crdt := s.Configs().Crdt; s.GetConsensus() == "crdt" && !crdt.TrustAll {
		cfg.TrustedPeers = api.PeersToStrings(crdt.TrustedPeers)
	}
}

// applyTrustVariable lets the variable that restricted trust under crdt go on doing so. It never
// makes a peer trust everyone.
func (s *settings) applyTrustVariable() {
	if _, isSet := os.LookupEnv("CLUSTER_CRDT_TRUSTEDPEERS"); isSet && !s.Configs().Crdt.TrustAll {
		s.scylla.TrustedPeers = api.PeersToStrings(s.Configs().Crdt.TrustedPeers)
	}
}

// followStateSection switches s to the requested database. It reports false, and changes nothing, if
// that would leave CRDT or Raft pins behind.
func (s *settings) followStateSection(ctx context.Context) (bool, error) {
	if s.scylla != nil || s.requested == nil {
		return true, nil
	}
	found, err := s.hasLocalPins(ctx)
	if err != nil {
		return false, err
	}
	if !found {
		s.scylla = s.requested
	}
	return !found, nil
}

func (s *settings) errPinsLeftBehind() error {
	return fmt.Errorf("service.json selects ScyllaDB in its state section, but this peer still has %[1]s pins. "+
		"Move them with `%[2]s state migrate` (add --config-only if another peer has copied them), "+
		"or remove the state section to keep using %[1]s", s.GetConsensus(), programName)
}
