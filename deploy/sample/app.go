// Package sample owns the application that suites, the demo and the manual's start pages run behind Hanse, and what
// calls it: over HTTP, gRPC and a protocol of lines that no proxy understands. It knows nothing of Hanse, of TLS or
// of other regions.
package sample

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// Answer is what the application says to a caller: who answered, and as whom the caller was seen.
type Answer struct {
	Service  string `json:"service"`
	Instance string `json:"instance"`
	Region   string `json:"region"`
	// Peer is the SPIFFE ID that the caller proved to the Envoy in front of the application.
	Peer string `json:"peer"`
	// Client is the IP address from which the request came, with --show-client.
	Client string `json:"client,omitempty"`
	// Next is the response of the service that the application requested in turn, with --next.
	Next *Answer `json:"next,omitempty"`
}

// app is a running application. Its check fails from SIGUSR1 to SIGUSR2, whatever else it answers.
type app struct {
	Answer
	// failing is the percentage of requests that end with status 500, or INTERNAL.
	failing atomic.Int32
	// delay is the time that each request takes.
	delay     atomic.Int64
	unhealthy atomic.Bool
	queue     queue
	// next is the URL that is requested for each HTTP request.
	next       string
	showClient bool
	// draining is set from SIGTERM on.
	draining atomic.Bool
}

// Run is the application's main function. It ends with ctx, or by SIGTERM.
func Run(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("app", flag.ContinueOnError)
	var a app
	flags.StringVar(&a.Service, "service", "", "name of the service")
	flags.StringVar(&a.Instance, "instance", "", "name of this instance")
	flags.StringVar(&a.Region, "region", "", "region")
	failing := flags.Int("failing", 0, "percentage of HTTP calls that end with status 500; POST /failing/PERCENT changes it")
	delay := flags.Duration("delay", 0, "how late HTTP calls are answered; POST /delay/DURATION changes it")
	flags.StringVar(&a.next, "next", "", "URL of another instance to request for each HTTP request; if that fails, the status is 502")
	flags.BoolVar(&a.showClient, "show-client", false, "report the client's IP address")
	drain := flags.Duration("drain", 0, "how long to keep serving after SIGTERM, closing each HTTP connection after its response")
	httpAddress := flags.String("http", "", "address to serve HTTP on")
	tcpAddress := flags.String("tcp", "", "address to serve lines on")
	grpcAddress := flags.String("grpc", "", "address to serve gRPC on")
	pollURL := flags.String("poll", "", "URL to request every second, instead of serving")
	if err := flags.Parse(args); errors.Is(err, flag.ErrHelp) {
		return nil
	} else if err != nil {
		return err
	}
	a.failing.Store(int32(*failing))
	a.delay.Store(int64(*delay))
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	if *pollURL != "" {
		poll(ctx, &http.Client{Timeout: 5 * time.Second}, *pollURL, os.Stdout)
		return nil
	}
	go a.watchHealth(ctx)
	if err := serveOn(*tcpAddress, a.serveLines); err != nil {
		return err
	}
	if err := serveOn(*grpcAddress, a.serveGRPC); err != nil {
		return err
	}
	srv := &http.Server{Addr: *httpAddress, Handler: a.handler(), ReadHeaderTimeout: 10 * time.Second}
	go func() {
		<-ctx.Done()
		a.draining.Store(true)
		time.Sleep(*drain)
		_ = srv.Close()
	}()
	if err := srv.ListenAndServe(); err != nil && ctx.Err() == nil {
		return err
	}
	return nil
}

// serveOn serves in the background, unless there is no address.
func serveOn(address string, serve func(net.Listener)) error {
	if address == "" {
		return nil
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	go serve(l)
	return nil
}

func (a *app) watchHealth(ctx context.Context) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1, syscall.SIGUSR2)
	for {
		select {
		case s := <-signals:
			a.unhealthy.Store(s == syscall.SIGUSR1)
		case <-ctx.Done():
			return
		}
	}
}

func (a *app) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		if a.unhealthy.Load() {
			http.Error(w, "unhealthy", http.StatusServiceUnavailable)
			return
		}
		_, _ = fmt.Fprintln(w, "ok")
	})
	mux.HandleFunc("POST /failing/{percent}", func(w http.ResponseWriter, r *http.Request) {
		percent, err := strconv.ParseInt(r.PathValue("percent"), 10, 32)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		a.failing.Store(int32(percent))
	})
	mux.HandleFunc("POST /delay/{duration}", func(w http.ResponseWriter, r *http.Request) {
		delay, err := time.ParseDuration(r.PathValue("duration"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		a.delay.Store(int64(delay))
	})
	mux.HandleFunc("POST /capacity/{rate}", a.queue.setCapacity)
	mux.HandleFunc("GET /echo", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = fmt.Fprint(w, r.URL.Query().Get("text"))
	})
	mux.HandleFunc("GET /stream", func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	mux.HandleFunc("/", a.respond)
	return mux
}

const failingText = "failing as it was told to"

// work waits for as long as a request takes, and returns its HTTP status.
func (a *app) work(ctx context.Context) int {
	wait, admitted := a.queue.admit(time.Now())
	if !admitted {
		return http.StatusServiceUnavailable
	}
	select {
	case <-ctx.Done():
	case <-time.After(wait + time.Duration(a.delay.Load())):
	}
	if rand.Int32N(100) < a.failing.Load() {
		return http.StatusInternalServerError
	}
	return http.StatusOK
}

func (a *app) respond(w http.ResponseWriter, r *http.Request) {
	code := a.work(r.Context())
	if r.Context().Err() != nil {
		return
	}
	if a.draining.Load() {
		w.Header().Set("Connection", "close")
	}
	if code != http.StatusOK {
		http.Error(w, failingText, code)
		return
	}
	said := a.Answer
	said.Peer = peerURI(r.Header.Get("X-Forwarded-Client-Cert"))
	if a.showClient {
		said.Client, _, _ = net.SplitHostPort(r.RemoteAddr)
	}
	if a.next != "" {
		next, err := CallHTTP(r.Context(), http.DefaultClient, http.MethodGet, a.next, "")
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		said.Next = &next
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(said)
}

// peerURI reads the caller's SPIFFE ID from the header that the local Envoy sets.
func peerURI(xfcc string) string {
	for _, part := range strings.Split(xfcc, ";") {
		if uri, ok := strings.CutPrefix(part, "URI="); ok {
			return uri
		}
	}
	return ""
}

// serveLines answers each line with the instance's name and the line: a protocol that no proxy understands.
func (a *app) serveLines(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer func() { _ = conn.Close() }()
			lines := bufio.NewScanner(conn)
			for lines.Scan() {
				_, _ = fmt.Fprintf(conn, "%s %s %s\n", a.Region, a.Instance, lines.Text())
			}
		}()
	}
}

// sayMethod is the one method of the gRPC service: it answers "REGION INSTANCE".
const sayMethod = "/hanse.sample.Echo/Say"

func (a *app) serveGRPC(l net.Listener) {
	say := func(_ any, ctx context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
		if err := decode(&wrapperspb.StringValue{}); err != nil {
			return nil, err
		}
		if a.work(ctx) != http.StatusOK {
			return nil, status.Error(codes.Internal, failingText)
		}
		return wrapperspb.String(a.Region + " " + a.Instance), nil
	}
	s := grpc.NewServer()
	s.RegisterService(&grpc.ServiceDesc{
		ServiceName: "hanse.sample.Echo", HandlerType: (*any)(nil), Methods: []grpc.MethodDesc{{MethodName: "Say", Handler: say}},
	}, a)
	_ = s.Serve(l)
}
