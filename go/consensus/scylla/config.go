package scylla

import (
	"encoding/json"
	"fmt"

	"github.com/ipfs-cluster/ipfs-cluster/config"
	"github.com/libp2p/go-libp2p/core/peer"

	"pinfold/go/state/scyllastate"
)

// Config is the consensus.scylla section of service.json.
type Config struct {
	scyllastate.Config
	// TrustedPeers lists the peer IDs that may call trusted RPC methods; "*" trusts all.
	TrustedPeers []string
}

type section struct {
	TrustedPeers []string        `json:"trusted_peers"`
	ScyllaDB     json.RawMessage `json:"scylladb"`
}

// ConfigKey returns the name of the section.
func (c *Config) ConfigKey() string { return "scylla" }

// Default trusts every peer that knows the cluster secret.
func (c *Config) Default() error {
	c.TrustedPeers = []string{"*"}
	return c.Config.Default()
}

// LoadJSON reads the section.
func (c *Config) LoadJSON(raw []byte) error {
	s := section{ScyllaDB: []byte("{}")}
	if err := json.Unmarshal(raw, &s); err != nil {
		return fmt.Errorf("consensus.scylla: %w", err)
	}
	for _, id := range s.TrustedPeers {
		if _, err := peer.Decode(id); err != nil && id != "*" {
			return fmt.Errorf("consensus.scylla.trusted_peers: %q: %w", id, err)
		}
	}
	c.TrustedPeers = s.TrustedPeers
	return c.Config.LoadJSON(s.ScyllaDB)
}

func (c *Config) wrap(inner []byte, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	return config.DefaultJSONMarshal(section{c.TrustedPeers, inner})
}

// ToJSON returns the section.
func (c *Config) ToJSON() ([]byte, error) { return c.wrap(c.Config.ToJSON()) }

// ToDisplayJSON is ToJSON with the password hidden.
func (c *Config) ToDisplayJSON() ([]byte, error) { return c.wrap(c.Config.ToDisplayJSON()) }
