package main

import (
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
	scylla *scylla.Config // nil with crdt or raft
}

func (f folder) load() (*settings, error) {
	s := &settings{cmdutils.NewConfigHelper(f.path("service.json"), f.path("identity.json"), "", ""), &scylla.Config{}}
	s.Manager().RegisterComponent(config.Consensus, s.scylla)
	if err := s.LoadFromDisk(); err != nil {
		return nil, fmt.Errorf("cannot load the configuration in %s: %w", f, err)
	}
	if !s.Manager().IsLoadedFromJSON(config.Consensus, "scylla") {
		if s.scylla = nil; s.GetConsensus() == "" {
			return nil, fmt.Errorf("%s needs exactly one consensus: scylla, crdt or raft", f.path("service.json"))
		}
	}
	return s, nil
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

// useScylla replaces the consensus section of service.json.
func (f folder) useScylla(cfg *scylla.Config) error {
	var file map[string]any
	raw, err := os.ReadFile(f.path("service.json"))
	if err != nil {
		return err
	}
	var sections map[string]json.RawMessage
	if err = json.Unmarshal(raw, &sections); err != nil {
		return err
	}
	section, err := cfg.ToJSON()
	if err != nil {
		return err
	}
	file = map[string]any{"consensus": map[string]json.RawMessage{"scylla": section}}
	for name, value := range sections {
		if name != "consensus" {
			file[name] = value
		}
	}
	if raw, err = config.DefaultJSONMarshal(file); err != nil {
		return err
	}
	if err = os.WriteFile(f.path("service.json.new"), raw, 0o600); err != nil {
		return err
	}
	return os.Rename(f.path("service.json.new"), f.path("service.json"))
}

// readScyllaConfig returns the defaults if path is empty.
func readScyllaConfig(path string) (*scylla.Config, error) {
	cfg := &scylla.Config{}
	cfg.Default()
	if err := cfg.ApplyEnvVars(); err != nil || path == "" {
		return cfg, err
	}
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return cfg, cfg.Config.LoadJSON(raw)
}
