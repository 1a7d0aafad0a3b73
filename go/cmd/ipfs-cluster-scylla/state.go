package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/cmdutils"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/mattn/go-isatty"
	"github.com/urfave/cli"

	"pinfold/go/consensus/scylla"
	"pinfold/go/state/scyllastate"
)

// local returns the manager of a crdt or raft pinset, which needs the peer to be stopped.
func (f folder) local(s *settings) (cmdutils.StateManager, error) {
	if err := f.lock(); err != nil {
		return nil, err
	}
	return cmdutils.NewStateManagerWithHelper(s.ConfigHelper)
}

// withState calls shared or local, whichever matches the consensus of the folder.
func (f folder) withState(ctx context.Context, shared func(*scyllastate.ScyllaState) error, local func(*settings) error) error {
	s, err := f.loadCurrent(ctx)
	if err != nil {
		return err
	}
	if s.scylla == nil {
		if err := f.lock(); err != nil {
			return err
		}
		return local(s)
	}
	st, err := scyllastate.New(ctx, &s.scylla.Config)
	if err != nil {
		return err
	}
	defer st.Close()
	return shared(st)
}

// createLike creates a file with the permissions of old, and with its owner and group where that is allowed.
func createLike(path string, old os.FileInfo) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, err
	}
	stat, mode := old.Sys().(*syscall.Stat_t), old.Mode().Perm()
	if file.Chown(int(stat.Uid), int(stat.Gid)) != nil && file.Chown(-1, int(stat.Gid)) != nil {
		mode &^= 0o070 // the rights of the old group must not go to another
	}
	if err := file.Chmod(mode); err != nil {
		return nil, errors.Join(err, file.Close(), os.Remove(path))
	}
	return file, nil
}

// writeOutput writes to stdout if path is empty. Otherwise a failure leaves an earlier file as it was.
func writeOutput(path string, write func(io.Writer) error) (err error) {
	file := os.Stdout
	if path != "" {
		target := path + ".new"
		old, missing := os.Lstat(path)
		if missing == nil && !old.Mode().IsRegular() {
			target = path // such as /dev/stdout or a named pipe
		}
		if missing == nil && target != path {
			file, err = createLike(target, old)
		} else {
			file, err = os.OpenFile(target, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
		}
		if err != nil {
			return err
		}
		defer func() {
			if err = errors.Join(err, file.Close()); target == path {
				return
			}
			if err == nil {
				err = os.Rename(target, path)
			}
			if err != nil {
				os.Remove(target)
			}
		}()
	}
	out := bufio.NewWriter(file)
	return errors.Join(write(out), out.Flush())
}

func export(ctx context.Context, f folder, c *cli.Context) error {
	if c.NArg() > 0 {
		return errors.New("state export takes no arguments; use --file FILE")
	}
	return writeOutput(c.String("file"), func(out io.Writer) error {
		write := func(pins pinSource) error {
			return pins(func(pin api.Pin) error { return json.NewEncoder(out).Encode(pin) })
		}
		return f.withState(ctx, func(st *scyllastate.ScyllaState) error {
			return write(pinsOf(ctx, st))
		}, func(s *settings) error {
			if err := s.checkRaftLog(); err != nil { // the snapshot may be all that is left of a cluster
				warn("the export may be out of date: %s", err)
			}
			return s.withLocalPins(ctx, write)
		})
	})
}

func decodePins(decoder *json.Decoder, each func(api.Pin) error) error {
	for n := 1; ; n++ {
		var pin api.Pin
		err := decoder.Decode(&pin)
		if err == io.EOF {
			return nil
		}
		if err == nil {
			err = each(pin)
		}
		if err != nil {
			return fmt.Errorf("stopped at pin %d: %w", n, err)
		}
	}
}

func importOverrides(c *cli.Context) (api.PinOptions, error) {
	o := api.PinOptions{ReplicationFactorMin: c.Int("replication-min"), ReplicationFactorMax: c.Int("replication-max")}
	for text := range strings.FieldsFuncSeq(c.String("allocations"), func(r rune) bool { return r == ',' }) {
		id, err := peer.Decode(strings.TrimSpace(text))
		if err != nil {
			return o, usageError{fmt.Errorf("--allocations: %q: %w", text, err)}
		}
		o.UserAllocations = append(o.UserAllocations, id)
	}
	return o, nil
}

func override(pin api.Pin, with api.PinOptions) api.Pin {
	if with.ReplicationFactorMin > 0 {
		pin.ReplicationFactorMin = with.ReplicationFactorMin
	}
	if with.ReplicationFactorMax > 0 {
		pin.ReplicationFactorMax = with.ReplicationFactorMax
	}
	if len(with.UserAllocations) > 0 {
		pin.Allocations = with.UserAllocations
	}
	return pin
}

func importPins(ctx context.Context, f folder, c *cli.Context) error {
	overrides, err := importOverrides(c)
	if err != nil {
		return err
	}
	in := os.Stdin
	if c.NArg() > 0 {
		if in, err = os.Open(c.Args().First()); err != nil {
			return err
		}
		defer in.Close()
	}
	return f.withState(ctx, func(st *scyllastate.ScyllaState) error {
		batch := st.Importing()
		if err := decodePins(json.NewDecoder(in), func(pin api.Pin) error { return batch.Add(ctx, override(pin, overrides)) }); err != nil {
			return fmt.Errorf("import %w", err)
		}
		return batch.Commit(ctx)
	}, func(s *settings) error {
		// Scripts pipe the export in without --force, so only a person is asked.
		if isatty.IsTerminal(os.Stdin.Fd()) && !confirmed(c, "The pinset of this peer will be replaced.") {
			return nil
		}
		manager, err := cmdutils.NewStateManagerWithHelper(s.ConfigHelper)
		if err != nil {
			return err
		}
		return manager.ImportState(in, overrides)
	})
}

func cleanup(ctx context.Context, f folder, c *cli.Context) error {
	s, err := f.loadCurrent(ctx)
	if err != nil {
		return err
	}
	if s.scylla == nil {
		manager, err := f.local(s)
		if err != nil || !confirmed(c, "The pinset of this peer will be removed.") {
			return err
		}
		return manager.Clean()
	}
	if err := f.lock(); err != nil || !confirmed(c, "This peer will miss the unpins made since it stopped. The pinset stays.") {
		return err
	}
	return scylla.ForgetPosition(string(f))
}
