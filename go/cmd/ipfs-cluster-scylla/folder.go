package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/ipfs-cluster/ipfs-cluster/cmdutils"
	"github.com/ipfs-cluster/ipfs-cluster/config"

	"pinfold/go/consensus/scylla"
)

// folder is the configuration directory of a peer, laid out as ipfs-cluster-service does it.
type folder string

func (f folder) path(name string) string { return filepath.Join(string(f), name) }

// settings is a loaded folder.
type settings struct {
	*cmdutils.ConfigHelper
	scylla    *scylla.Config // nil with crdt or raft
	requested *scylla.Config // by the state section; nil if that is missing or ignored
}

// consensusSection is validated only if service.json has it, when it is loaded. The defaults of a
// missing section need not fit the environment.
type consensusSection struct{ *scylla.Config }

func (consensusSection) Validate() error     { return nil }
func (consensusSection) ApplyEnvVars() error { return nil }

func (f folder) load() (*settings, error) {
	helper := cmdutils.NewConfigHelper(f.path("service.json"), f.path("identity.json"), "", "")
	s := &settings{ConfigHelper: helper, scylla: newScyllaConfig()}
	s.Manager().RegisterComponent(config.Consensus, consensusSection{s.scylla})
	err := s.LoadFromDisk()
	if err == nil {
		if !s.has(config.Consensus, s.scylla) {
			s.scylla = nil
		}
		err = f.loadStateSection(s)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot load the configuration in %s: %w", f, err)
	}
	hasLocal := s.has(config.Consensus, s.Configs().Crdt) || s.has(config.Consensus, s.Configs().Raft)
	if s.scylla == nil && !hasLocal {
		s.scylla = s.requested
	}
	if s.scylla != nil {
		s.applyTrustVariable()
	}
	if s.scylla == nil && s.GetConsensus() == "" {
		return nil, fmt.Errorf("%s needs exactly one consensus: scylla, crdt or raft", f.path("service.json"))
	}
	return s, nil
}

// loadCurrent is load for the commands that act on the pinset which the peer has now.
func (f folder) loadCurrent(ctx context.Context) (*settings, error) {
	s, err := f.load()
	if err != nil {
		return nil, err
	}
	followed, err := s.followStateSection(ctx)
	if err == nil && !followed {
		warn("this command uses the peer's %s pins, which have not been migrated to ScyllaDB", s.GetConsensus())
	}
	return s, err
}

var errLocked = errors.New("stop the peer that uses it")

// lock takes the lock that ipfs-cluster-service also takes, until the process ends.
func (f folder) lock() error {
	fd, err := syscall.Open(f.path("cluster.lock"), syscall.O_CREAT|syscall.O_RDWR|syscall.O_CLOEXEC, 0o600)
	if err == nil {
		err = syscall.FcntlFlock(uintptr(fd), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK})
	}
	if errors.Is(err, syscall.EAGAIN) {
		err = errLocked
	}
	if err != nil {
		return fmt.Errorf("cannot lock %s: %w", f, err)
	}
	return nil
}

// sectionsToKeep returns the sections of service.json, except for a state section that selects ScyllaDB.
func (f folder) sectionsToKeep() (sections map[string]json.RawMessage, err error) {
	var section stateSection
	raw, err := os.ReadFile(f.path("service.json"))
	if err == nil {
		err = errors.Join(json.Unmarshal(raw, &sections), json.Unmarshal(raw, &section))
	}
	if err == nil && section.database() != nil {
		delete(sections, "state")
		delete(sections, "scylladb")
	}
	return sections, err
}

func (f folder) writeSections(name string, sections map[string]json.RawMessage) error {
	raw, err := config.DefaultJSONMarshal(sections)
	if err != nil {
		return err
	}
	if err = os.WriteFile(f.path(name+".new"), raw, 0o600); err != nil {
		return err
	}
	return os.Rename(f.path(name+".new"), f.path(name))
}

// useScylla replaces the consensus and state sections of service.json.
func (f folder) useScylla(cfg *scylla.Config) error {
	sections, err := f.sectionsToKeep()
	if err != nil {
		return err
	}
	section, err := cfg.ToJSON()
	if err != nil {
		return err
	}
	if sections["consensus"], err = json.Marshal(map[string]json.RawMessage{"scylla": section}); err != nil {
		return err
	}
	return f.writeSections("service.json", sections)
}

// newScyllaConfig returns the defaults and the environment. Only LoadJSON validates them, because a
// variable may need an option of the file, as a password needs a username.
func newScyllaConfig() *scylla.Config {
	cfg := &scylla.Config{}
	cfg.Default()
	_ = cfg.ApplyEnvVars()
	return cfg
}

// readScyllaConfig returns the defaults if path is empty.
func readScyllaConfig(path string) (*scylla.Config, error) {
	cfg := newScyllaConfig()
	if path == "" {
		return cfg, nil
	}
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return cfg, cfg.Config.LoadJSON(raw)
}
