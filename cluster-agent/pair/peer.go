package pair

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/atomicfile"
	"github.com/hanse-mesh/hanse/internal/connect"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/run"
	"github.com/hanse-mesh/hanse/trust/token"
)

const (
	// connectTimeout bounds a connection with its handshake, and enrolTimeout an enrolment, which waits for the federation.
	connectTimeout = 2 * time.Second
	enrolTimeout   = 30 * time.Second
	// slowestRate extends pushTimeout for large files, in bytes per second.
	slowestRate = 1 << 20
	// maxEnrolment bounds a request before its sender is known, in bytes.
	maxEnrolment = 4 << 10
)

// message is a request of the other agent. Its Files are nil unless it is a push.
type message struct {
	Address string           `json:"address"`
	Secret  string           `json:"secret,omitempty"`
	Lease   model.AgentLease `json:"lease"`
	Servers []string         `json:"servers,omitempty"`
	Turn    uint64           `json:"turn,omitempty"`
	Offered uint64           `json:"offered,omitempty"`
	// Contents has those of Files that the receiver lacks.
	Files    store.Manifest `json:"files,omitempty"`
	Contents store.Contents `json:"contents,omitempty"`
}

// response is a reply with the files that its sender has.
type response struct {
	reply
	Files store.Manifest `json:"files"`
	// Profile is set in the response to a push.
	Profile profile `json:"profile,omitzero"`
}

// loadKey reads or creates store.PairKeyFile, and returns its hash. The agents pin each other's keys instead of using
// the site's CA: a standby that was off for a month would have an expired certificate, perhaps of a retired root.
func (p *Pair) loadKey() (id string, err error) {
	key, err := p.cfg.Store.ReadOrCreateKey(store.PairKeyFile)
	if err != nil {
		return "", err
	}
	template := &x509.Certificate{}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return "", err
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return "", err
	}
	text, err := p.cfg.Store.Read(store.PairKeyFile)
	if err != nil {
		return "", err
	}
	p.locked(func() { p.certificate, p.keyText = &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, text })
	return idOf(leaf), nil
}

func idOf(c *x509.Certificate) string {
	sum := sha256.Sum256(c.RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:])
}

// tlsConfig is for both sides. It accepts the keys that pass check.
func (p *Pair) tlsConfig(check func(id string) error) *tls.Config {
	own := func() (*tls.Certificate, error) {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.certificate == nil {
			return nil, errors.New("this agent has no key for a standby")
		}
		return p.certificate, nil
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, ClientAuth: tls.RequireAnyClientCert, SessionTicketsDisabled: true,
		InsecureSkipVerify:   true, //nolint:gosec // VerifyConnection checks the key.
		VerifyConnection:     func(s tls.ConnectionState) error { return check(idOf(s.PeerCertificates[0])) },
		GetCertificate:       func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return own() },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own() },
	}
}

// destination is the agent that a request is for.
type destination struct{ id, address string }

// destinationKey is the context key of a request's destination.
type destinationKey struct{}

var errOtherKey = errors.New("another agent than the expected one listens at its address")

func (p *Pair) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	to, _ := ctx.Value(destinationKey{}).(destination)
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	conn, err := connect.TCP(ctx, to.address)
	if err != nil {
		return nil, err
	}
	secure := tls.Client(conn, p.tlsConfig(func(id string) error {
		if id != to.id {
			return errOtherKey
		}
		return nil
	}))
	if _, err = conn.Write([]byte{agentPreface}); err == nil {
		err = secure.HandshakeContext(ctx)
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return secure, nil
}

// call sends a message. An error has process.ExitUnavailable unless the other agent has rejected it for good.
func (p *Pair) call(ctx context.Context, to destination, path string, m message, timeout time.Duration) (got response, err error) {
	m.Address = p.cfg.Address
	body, err := json.Marshal(m)
	if err != nil {
		return got, err
	}
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, destinationKey{}, to), timeout+time.Duration(len(body))*time.Second/slowestRate)
	defer cancel()
	// Connections are pooled by host. Naming the key there keeps a replaced standby's connection from getting another push.
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+to.id+path, bytes.NewReader(body))
	if err != nil {
		return got, err
	}
	resp, err := p.client.Do(req)
	if err != nil {
		// The outer errors name ephemeral ports, which would make each attempt another finding.
		return got, process.WithCode(process.ExitUnavailable, fmt.Errorf("it is unreachable: %w", atomicfile.Cause(err)))
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode == http.StatusOK {
		return got, json.NewDecoder(resp.Body).Decode(&got)
	}
	text, _ := io.ReadAll(io.LimitReader(resp.Body, maxEnrolment))
	if err = errors.New(strings.TrimSpace(string(text))); resp.StatusCode == http.StatusServiceUnavailable {
		err = process.WithCode(process.ExitUnavailable, err)
	}
	return got, err
}

func (p *Pair) push(ctx context.Context, r record, turn uint64) (reply, error) {
	held := p.peerHas
	if held == nil {
		held = p.cfg.Store.Manifest(store.Replicated)
	}
	snapshot, err := p.cfg.Store.Snapshot(store.Replicated, held)
	if err != nil {
		return reply{}, fmt.Errorf("at the active agent, %w, and the standby lacks the last version", err)
	}
	p.expect(snapshot.Files)
	m := message{
		Lease: r.Lease, Servers: r.Servers, Turn: turn, Offered: r.Offered,
		Files: snapshot.Files, Contents: snapshot.Contents,
	}
	sent := p.cfg.Clock.Now()
	got, err := p.call(ctx, destination{r.Peer, r.PeerAddress}, "/v1/mirror", m, pushTimeout)
	unfit := got.Profile.unfit(p.cfg.Settings, sent, p.cfg.Clock.Now())
	p.locked(func() { p.unfit = unfit })
	// After a failure, no contents are sent until the standby responds again.
	if p.peerHas = got.Files; err == nil {
		p.locked(func() { p.displaced = false })
	}
	p.notePeer(got.Profile, err)
	return got.reply, err
}

// greet tells the other agent this one's address and lease, and reports whether it is the active one, or runs but rejects this one.
func (p *Pair) greet(ctx context.Context) (active, rejects bool) {
	r := p.keeper.record()
	if r.Peer == "" {
		return false, false
	}
	got, err := p.call(ctx, destination{r.Peer, r.PeerAddress}, "/v1/mirror", message{Lease: r.Lease}, connectTimeout)
	p.keeper.learn(got.Lease)
	return err == nil && got.Lease.Active == r.Peer, err != nil && process.CodeOf(err) != process.ExitUnavailable
}

// Enrolled reports whether the data directory belongs to a site that has had a standby.
func (p *Pair) Enrolled() bool { return p.keeper.record().Lease.Revision > 0 }

// Enroll makes this agent the standby of the one that has issued a token. It can be repeated after an error.
func (p *Pair) Enroll(ctx context.Context, t token.Token) error {
	if err := p.identify(); err != nil {
		return err
	}
	to := destination{hex.EncodeToString(t.Pin), t.Addresses[0]}
	got, err := p.call(ctx, to, "/v1/enroll", message{Secret: t.Secret}, enrolTimeout)
	if err != nil {
		return fmt.Errorf("enroll at the active agent %s: %w", to.address, err)
	}
	return p.keeper.update(func(r *record) { r.Peer, r.PeerAddress, r.Lease = to.id, to.address, got.Lease })
}

func (p *Pair) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/enroll", p.serveEnroll)
	mux.HandleFunc("POST /v1/mirror", p.serveMirror)
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if idOf(req.TLS.PeerCertificates[0]) != p.keeper.record().Peer {
			// A stranger gets one short request on a connection.
			w.Header().Set("Connection", "close")
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(enrolTimeout))
		}
		mux.ServeHTTP(w, req)
	})
}

func readMessage(w http.ResponseWriter, body io.Reader) (m message, ok bool) {
	err := json.NewDecoder(body).Decode(&m)
	if err == nil {
		_, _, err = net.SplitHostPort(m.Address)
	}
	if err != nil {
		http.Error(w, "the request is not valid: "+err.Error(), http.StatusBadRequest)
	}
	return m, err == nil
}

func (p *Pair) serveEnroll(w http.ResponseWriter, req *http.Request) {
	m, ok := readMessage(w, io.LimitReader(req.Body, maxEnrolment))
	if !ok {
		return
	}
	id := idOf(req.TLS.PeerCertificates[0])
	p.deciding.Lock()
	defer p.deciding.Unlock()
	// The standby repeats a request whose response was lost.
	if r := p.keeper.record(); id != r.Peer && !r.Invitation.admits(m.Secret, p.cfg.Clock.Now()) {
		http.Error(w, "the token is used up, expired or replaced: create another with 'hanse token create standby'", http.StatusForbidden)
	} else if m.Address == p.cfg.Address {
		http.Error(w, "both agents advertise "+m.Address+": give the standby its own --advertise", http.StatusBadRequest)
	} else if err := p.keeper.setPeer(req.Context(), id, m.Address); err != nil {
		http.Error(w, "the federation has not recorded the standby: "+err.Error(), http.StatusServiceUnavailable)
	} else {
		p.locked(func() { p.displaced = false })
		p.cfg.Logger.Warn("a standby agent has enrolled, and gets the keys of the cluster's CA", "address", m.Address)
		process.WriteJSON(w, response{reply: reply{Lease: p.keeper.record().Lease}})
	}
}

func (p *Pair) serveMirror(w http.ResponseWriter, req *http.Request) {
	r := p.keeper.record()
	if idOf(req.TLS.PeerCertificates[0]) != r.Peer {
		http.Error(w, "it does not know this agent", http.StatusForbidden)
		return
	}
	body := io.Reader(req.Body)
	if req.ContentLength > slowestRate {
		body = hearing{body, p}
	}
	m, ok := readMessage(w, body)
	if !ok {
		return
	}
	if m.Address != r.PeerAddress {
		_ = p.keeper.update(func(r *record) { r.PeerAddress = m.Address }) // The next message tries again.
	}
	var got response
	if m.Files == nil {
		p.keeper.learn(m.Lease)
		got.Lease = p.keeper.record().Lease
	} else {
		got = p.take(m)
	}
	if now := p.keeper.record(); now.active() != r.active() {
		run.Signal(p.wake)
	}
	process.WriteJSON(w, got)
}

// take applies a push.
func (p *Pair) take(m message) (got response) {
	got.reply = p.keeper.receive(m.Lease, m.Offered, m.Turn, func() error {
		p.SetServers(m.Servers)
		err := p.cfg.Room()
		if err == nil {
			err = p.cfg.Store.Apply(store.Snapshot{Files: m.Files, Contents: m.Contents})
		}
		if err == nil {
			p.expect(m.Files)
		}
		p.locked(func() { p.lag, p.absent = err, p.absent && err != nil })
		return err
	})
	// An agent with an older copy may be unable to give up the lease, and must not keep this one from taking it.
	if got.Lease.Active == m.Lease.Active && got.Shared <= m.Offered {
		p.hear()
	}
	got.Files = p.cfg.Store.Intact(store.Replicated)
	got.Profile = p.profile()
	return got
}

// hear notes a push of the active agent.
func (p *Pair) hear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pushed = p.cfg.Clock.Now()
	if p.heard = p.pushed; p.interim {
		p.interim = false
		run.Signal(p.wake)
	}
}

// hearing is the body of a push. Its progress is a sign of life, because large files can take longer than silence.
type hearing struct {
	io.Reader
	pair *Pair
}

func (h hearing) Read(b []byte) (int, error) {
	n, err := h.Reader.Read(b)
	if n > 0 {
		h.pair.hear()
	}
	return n, err
}
