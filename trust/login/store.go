package login

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/gofrs/flock"

	"github.com/hanse-mesh/hanse/internal/atomicfile"
	"github.com/hanse-mesh/hanse/internal/process"
)

const (
	// tokenSuffix ends the name of a copy of the ID token, for other programs and for releases without logins.
	tokenSuffix   = ".login.jwt"
	sessionSuffix = ".login.json"
	lockSuffix    = ".login.lock"
	// lockTimeout exceeds the requests of one refresh.
	lockTimeout = 4 * requestTimeout
)

// Store is the path of a session's files, without their suffixes. Any number of processes may share it.
type Store string

// StoreOf is the inverse of TokenFile. It returns false for other files.
func StoreOf(tokenFile string) (Store, bool) {
	path, ok := strings.CutSuffix(tokenFile, tokenSuffix)
	return Store(path), ok
}

// TokenFile returns the path of the file with the latest ID token.
func (st Store) TokenFile() string { return string(st) + tokenSuffix }

// Load returns the session, which is empty if there has been no login.
func (st Store) Load() (Session, error) {
	var s Session
	data, err := os.ReadFile(string(st) + sessionSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err == nil && json.Unmarshal(data, &s) != nil {
		return Session{}, st.needsLogin(errors.New(string(st) + sessionSuffix + " is damaged"))
	}
	return s, err
}

// Save replaces the session.
func (st Store) Save(ctx context.Context, s Session) error {
	unlock, err := st.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	return st.write(s)
}

// Clear erases the tokens, and returns the session that had them.
func (st Store) Clear(ctx context.Context) (Session, error) {
	unlock, err := st.lock(ctx)
	if err != nil {
		return Session{}, err
	}
	defer unlock()
	s, _ := st.Load() // A damaged file is erased, too.
	return s, st.write(Session{Settings: s.Settings})
}

// Current returns the session with a valid ID token. It refreshes one that is about to expire, or equals stale.
func (st Store) Current(ctx context.Context, stale string) (Session, error) {
	s, err := st.Load()
	if err == nil && s.due(stale) {
		s, err = st.refresh(ctx, stale)
	}
	switch {
	case s.IDToken != "" && time.Now().Before(s.Expiry):
		// An early refresh may fail without harm.
		return s, nil
	case err != nil:
		return Session{}, err
	case s.IDToken == "":
		return Session{}, st.needsLogin(errors.New("you are not signed in"))
	}
	return Session{}, st.needsLogin(errors.New("your session has expired"))
}

func (s *Session) due(stale string) bool {
	return s.RefreshToken != "" && (s.IDToken == stale || !time.Now().Before(s.RefreshAt))
}

// refresh holds the lock, because providers that rotate refresh tokens end the session if one is used twice.
func (st Store) refresh(ctx context.Context, stale string) (Session, error) {
	unlock, err := st.lock(ctx)
	if err != nil {
		return Session{}, err
	}
	defer unlock()
	s, err := st.Load()
	if err != nil || !s.due(stale) {
		return s, err
	}
	// A full or read-only disk must show before the refresh token is spent.
	if err := st.write(s); err != nil {
		return s, err
	}
	err = s.refresh(ctx)
	if process.CodeOf(err) == process.ExitDenied {
		err = st.needsLogin(fmt.Errorf("your session has ended: %w", err))
	}
	return s, errors.Join(err, st.write(s))
}

func (st Store) needsLogin(reason error) error {
	return process.WithCode(process.ExitDenied,
		fmt.Errorf("%w: run 'hanse login %s'", reason, filepath.Base(string(st))))
}

func (st Store) lock(ctx context.Context) (unlock func(), err error) {
	if err := os.MkdirAll(filepath.Dir(string(st)), 0o700); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	lock := flock.New(string(st) + lockSuffix)
	if _, err := lock.TryLockContext(ctx, 20*time.Millisecond); err != nil {
		return nil, fmt.Errorf("lock %s: %w", lock.Path(), err)
	}
	return func() { _ = lock.Unlock() }, nil
}

func (st Store) write(s Session) error {
	data, err := json.Marshal(s)
	if err != nil {
		return err
	}
	if err := atomicfile.Write(string(st)+sessionSuffix, data, 0o600); err != nil {
		return err
	}
	return atomicfile.Write(st.TokenFile(), []byte(s.IDToken), 0o600)
}
