package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

const (
	// idHeader is an HTTP request's index in the schedule. A gRPC request has it as its message.
	idHeader   = "Incident-Request"
	grpcMethod = "/hanse.outages.App/Work"
)

// grpcCodes are the equivalents of HTTP statuses. All others are INTERNAL.
var grpcCodes = map[int]codes.Code{
	http.StatusNotFound:           codes.NotFound,
	http.StatusTooManyRequests:    codes.ResourceExhausted,
	http.StatusServiceUnavailable: codes.Unavailable,
}

// listen serves requests, whose responses name the site, and the health check.
func (a *app) listen() (stop func(), err error) {
	listener, err := net.Listen("tcp", a.address)
	if err != nil {
		return nil, err
	}
	if a.side.GRPC {
		server := grpc.NewServer(grpc.UnknownServiceHandler(a.serveGRPC))
		healthv1.RegisterHealthServer(server, grpcHealth{app: a})
		go func() { _ = server.Serve(listener) }()
		return server.Stop, nil
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/", a.serveHTTP)
	mux.HandleFunc("/healthz", func(w http.ResponseWriter, _ *http.Request) {
		if a.fault().Unready {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	server := &http.Server{Handler: mux}
	go func() { _ = server.Serve(listener) }()
	return func() { _ = server.Close() }, nil
}

// grpcHealth is the health check of a gRPC application.
type grpcHealth struct {
	healthv1.UnimplementedHealthServer
	app *app
}

func (h grpcHealth) Check(context.Context, *healthv1.HealthCheckRequest) (*healthv1.HealthCheckResponse, error) {
	if h.app.fault().Unready {
		return &healthv1.HealthCheckResponse{Status: healthv1.HealthCheckResponse_NOT_SERVING}, nil
	}
	return &healthv1.HealthCheckResponse{Status: healthv1.HealthCheckResponse_SERVING}, nil
}

func (a *app) serveHTTP(w http.ResponseWriter, r *http.Request) {
	// The server notices that a client has left only after the end of the body.
	_, _ = io.Copy(io.Discard, r.Body)
	w.WriteHeader(a.work(r.Context(), r.Header.Get(idHeader)))
	fmt.Fprint(w, a.Site)
}

func (a *app) serveGRPC(_ any, stream grpc.ServerStream) error {
	var id wrapperspb.StringValue
	if err := stream.RecvMsg(&id); err != nil {
		return err
	}
	if code := a.work(stream.Context(), id.Value); code != http.StatusOK {
		return status.Error(cmp.Or(grpcCodes[code], codes.Internal), a.Site)
	}
	return stream.SendMsg(wrapperspb.String(a.Site))
}

// sender makes one try of a request.
type sender func(ctx context.Context, id string, write bool) (servedBy string, err error)

func dialHTTP(address string) (send sender, stop func(), err error) {
	transport := &http.Transport{MaxIdleConnsPerHost: 64}
	send = func(ctx context.Context, id string, write bool) (string, error) {
		method, body := http.MethodGet, ""
		if write {
			method, body = http.MethodPost, "order"
		}
		req, err := http.NewRequestWithContext(ctx, method, "http://"+address, strings.NewReader(body))
		if err != nil {
			return "", err
		}
		req.Header.Set(idHeader, id)
		resp, err := transport.RoundTrip(req)
		if err != nil {
			return "", err
		}
		defer func() { _ = resp.Body.Close() }()
		text, err := io.ReadAll(resp.Body)
		if resp.StatusCode != http.StatusOK {
			return "", fmt.Errorf("status %d: %.100q", resp.StatusCode, text)
		}
		return string(text), err
	}
	return send, transport.CloseIdleConnections, nil
}

func dialGRPC(address string) (send sender, stop func(), err error) {
	plaintext := grpc.WithTransportCredentials(insecure.NewCredentials())
	conn, err := grpc.NewClient("passthrough:///"+address, plaintext, grpc.WithDisableRetry())
	if err != nil {
		return nil, nil, err
	}
	send = func(ctx context.Context, id string, _ bool) (string, error) {
		var site wrapperspb.StringValue
		err := conn.Invoke(ctx, grpcMethod, wrapperspb.String(id), &site)
		return site.Value, err
	}
	return send, func() { _ = conn.Close() }, nil
}
