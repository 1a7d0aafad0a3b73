package scyllastate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"strings"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/config"
)

// Duration is a time.Duration that JSON holds as a string such as "30s".
type Duration time.Duration

// MarshalText implements encoding.TextMarshaler.
func (d Duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Duration) UnmarshalText(text []byte) error {
	parsed, err := time.ParseDuration(string(text))
	*d = Duration(parsed)
	return err
}

// RetryPolicyConfig sets the exponential back-off of statements that are safe to repeat.
type RetryPolicyConfig struct {
	NumRetries    int      `json:"num_retries"`
	MinRetryDelay Duration `json:"min_retry_delay"`
	MaxRetryDelay Duration `json:"max_retry_delay"`
}

// Config is the config.ComponentConfig of the state. Start with Default or LoadJSON.
type Config struct {
	*config.Saver `json:"-"`

	Owner          string            `json:"owner"` // the Pinfold owner of the pins
	Hosts          []string          `json:"hosts"`
	Port           int               `json:"port"`
	Keyspace       string            `json:"keyspace"`
	Username       string            `json:"username,omitempty"`
	Password       string            `json:"password,omitempty"`
	Consistency    string            `json:"consistency,omitempty"`
	Timeout        Duration          `json:"timeout"`
	ConnectTimeout Duration          `json:"connect_timeout"`
	RetryPolicy    RetryPolicyConfig `json:"retry_policy"`
	BatchSize      int               `json:"batch_size"`
	BatchTimeout   Duration          `json:"batch_timeout"`
	// Options holds every other store.scylla option, such as tls_enabled or local_dc.
	Options map[string]json.RawMessage `json:"-"`

	env []string
}

var _ config.ComponentConfig = (*Config)(nil)

// ConfigKey returns the name of the section.
func (c *Config) ConfigKey() string { return "scylladb" }

// Default sets the defaults, with one host on loopback.
func (c *Config) Default() error {
	*c = Config{
		Saver: cmp.Or(c.Saver, &config.Saver{}), env: c.env,
		Owner: "admin", Hosts: []string{"127.0.0.1"}, Port: 9042, Keyspace: "ipfs_pins",
		Timeout: Duration(30 * time.Second), ConnectTimeout: Duration(10 * time.Second),
		RetryPolicy: RetryPolicyConfig{3, Duration(100 * time.Millisecond), Duration(10 * time.Second)},
		BatchSize:   1000, BatchTimeout: Duration(time.Second),
	}
	return nil
}

// LoadJSON reads {"state": {"datastore": "scylladb", "scylladb": {...}}}, {"scylladb": {...}} or
// the inner object alone.
func (c *Config) LoadJSON(raw []byte) error {
	var object map[string]json.RawMessage
	if err := json.Unmarshal(raw, &object); err != nil {
		return fmt.Errorf("scylladb configuration: %w", err)
	}
	// At the top of a service.json, datastore is an object of ipfs-cluster.
	var kind string
	if json.Unmarshal(object["datastore"], &kind) == nil {
		if !strings.EqualFold(kind, "scylladb") {
			return fmt.Errorf(`state.datastore is %q; expected "scylladb"`, kind)
		}
		delete(object, "datastore")
	}
	for _, key := range []string{"scylladb", "state"} {
		if inner, ok := object[key]; ok {
			return c.LoadJSON(inner)
		}
	}
	c.Default()
	if err := json.Unmarshal(raw, c); err != nil {
		return fmt.Errorf("scylladb configuration: %w", err)
	}
	for _, key := range []string{"username", "password", "consistency"} {
		delete(object, key) // a field that is cleared later must not reappear from Options
	}
	c.Options = object
	return c.Validate()
}

// ApplyEnvVars lets CLUSTER_SCYLLADB_* variables override the fields. ToJSON never saves them.
func (c *Config) ApplyEnvVars() error {
	c.env = nil
	for _, v := range os.Environ() {
		if strings.HasPrefix(v, "CLUSTER_SCYLLADB_") || strings.HasPrefix(v, "HOME=") {
			c.env = append(c.env, v)
		}
	}
	return c.Validate()
}

// Validate checks every option without connecting.
func (c *Config) Validate() error {
	text, err := c.libraryJSON()
	if err != nil {
		return err
	}
	return checkConfig(text, c.env)
}

func (c *Config) object() (map[string]json.RawMessage, error) {
	object := map[string]json.RawMessage{}
	maps.Copy(object, c.Options)
	raw, err := json.Marshal(c)
	if err == nil {
		err = json.Unmarshal(raw, &object)
	}
	return object, err
}

func (c *Config) libraryJSON() (string, error) {
	object, err := c.object()
	if err != nil {
		return "", err
	}
	delete(object, "owner")
	raw, err := json.Marshal(map[string]any{"scylladb": object})
	return string(raw), err
}

// ToJSON returns the inner object.
func (c *Config) ToJSON() ([]byte, error) {
	object, err := c.object()
	if err != nil {
		return nil, err
	}
	return config.DefaultJSONMarshal(object)
}

// ToDisplayJSON is ToJSON with the password hidden.
func (c *Config) ToDisplayJSON() ([]byte, error) {
	shown := *c
	if shown.Password != "" {
		shown.Password = "(hidden)"
	}
	return shown.ToJSON()
}

// SetBaseDir implements config.ComponentConfig, also on a zero Config.
func (c *Config) SetBaseDir(dir string) {
	c.Saver = cmp.Or(c.Saver, &config.Saver{})
	c.Saver.SetBaseDir(dir)
}

// SaveCh implements config.ComponentConfig. The state never asks to be saved.
func (c *Config) SaveCh() <-chan struct{} { return nil }
