package scylla

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"time"

	"pinfold/go/state/scyllastate"
)

const (
	cursorFile   = "scylla-cursor"
	pollInterval = 250 * time.Millisecond
	// overlap is read again on each poll, because records arrive late and clocks differ.
	overlap = 3 * time.Second
	// replay is read again after a restart, because the tracker's queue is only in memory.
	replay       = 10 * time.Minute
	saveInterval = 10 * time.Second
)

// feed follows the change records of the state from a position that survives restarts.
type feed struct {
	state     *scyllastate.ScyllaState
	path      string
	deliver   func(context.Context, scyllastate.Change) error
	at, saved time.Time
	seen      map[scyllastate.Change]bool
}

// FollowFromNow makes the peer in dir catch up on all changes after this call, whenever it starts.
func FollowFromNow(dir string) error {
	return (&feed{path: filepath.Join(dir, cursorFile), at: time.Now()}).save()
}

func openFeed(st *scyllastate.ScyllaState, path string, deliver func(context.Context, scyllastate.Change) error) (*feed, error) {
	f := &feed{state: st, path: path, deliver: deliver, at: time.Now(), seen: map[scyllastate.Change]bool{}}
	text, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return f, f.save()
	}
	if err == nil {
		f.at, err = time.Parse(time.RFC3339, strings.TrimSpace(string(text)))
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the feed position in %s: %w", path, err)
	}
	if time.Since(f.at) > scyllastate.ChangeRetention {
		logger.Errorf("this peer was down since %s; Kubo may keep pins that were removed over %s ago", f.at, scyllastate.ChangeRetention)
	}
	f.saved, f.at = f.at, f.at.Add(-replay)
	return f, nil
}

// poll delivers up to an hour of changes. A failed delivery keeps the position, so it is retried.
func (f *feed) poll(ctx context.Context) error {
	until := f.at.Add(time.Hour)
	if now := time.Now(); now.Before(until) {
		until = now
	}
	var failed error
	err := f.state.Changes(ctx, f.at.Add(-overlap), until, func(change scyllastate.Change) error {
		if !f.seen[change] {
			if err := f.deliver(ctx, change); err != nil {
				failed = fmt.Errorf("%s: %w", change.Cid, err)
			} else {
				f.seen[change] = true
			}
		}
		return nil
	})
	if err = errors.Join(err, failed); err != nil {
		return err
	}
	f.at = until
	maps.DeleteFunc(f.seen, func(c scyllastate.Change, _ bool) bool { return c.At.Before(until.Add(-2 * overlap)) })
	if f.at.Sub(f.saved) < saveInterval {
		return nil
	}
	return f.save()
}

func (f *feed) save() error {
	f.saved = f.at
	file, err := os.Create(f.path + ".new")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(file, f.at.UTC().Format(time.RFC3339))
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), f.path)
}
