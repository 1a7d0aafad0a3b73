package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"

	ipfscluster "github.com/ipfs-cluster/ipfs-cluster"

	"pinfold/go/consensus/scylla"
)

// httpServerOf returns the server of an API component. ipfs-cluster has no hook for middleware, so
// this reads an unexported field of the version that go.mod pins.
func httpServerOf(api ipfscluster.API) (*http.Server, error) {
	field := reflect.ValueOf(api).Elem().FieldByName("server")
	if !field.IsValid() || field.Type() != reflect.TypeFor[*http.Server]() {
		return nil, fmt.Errorf("cannot add the health check to %T", api)
	}
	return (*http.Server)(field.UnsafePointer()), nil
}

// guard makes an API answer 503 to GET /health while the peer is unhealthy, and to any request
// during which the pinset could not be read. Call it before the API starts serving.
func guard(api ipfscluster.API, health func() error) error {
	server, err := httpServerOf(api)
	if err != nil {
		return err
	}
	send := sendKuboError
	if rest, ok := api.(interface {
		SendResponse(http.ResponseWriter, int, error, any)
	}); ok {
		send = func(w http.ResponseWriter, err error) { rest.SendResponse(w, http.StatusServiceUnavailable, err, nil) }
	}
	inner := server.Handler
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, failure := scylla.WatchReads(r.Context())
		if r.Method == http.MethodGet && r.URL.Path == "/health" {
			failure = health
		}
		inner.ServeHTTP(&guardedWriter{ResponseWriter: w, failure: failure, send: send}, r.WithContext(ctx))
	})
	return nil
}

// sendKuboError answers for the IPFS proxy. Kubo's clients expect its errors with status 500.
func sendKuboError(w http.ResponseWriter, err error) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusInternalServerError)
	json.NewEncoder(w).Encode(map[string]any{"Message": err.Error(), "Code": 0, "Type": "error"})
}

// guardedWriter replaces the response with an error if there is one when the response starts.
type guardedWriter struct {
	http.ResponseWriter
	failure           func() error
	send              func(http.ResponseWriter, error)
	started, replaced bool
}

// start reports whether the handler's own response goes out.
func (w *guardedWriter) start() bool {
	if !w.started {
		w.started = true
		if err := w.failure(); err != nil {
			w.replaced = true
			w.send(w.ResponseWriter, err)
		}
	}
	return !w.replaced
}

func (w *guardedWriter) WriteHeader(status int) {
	if w.start() {
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *guardedWriter) Write(body []byte) (int, error) {
	if w.start() {
		return w.ResponseWriter.Write(body)
	}
	return len(body), nil
}

func (w *guardedWriter) Flush() {
	if w.start() {
		http.NewResponseController(w.ResponseWriter).Flush()
	}
}

func (w *guardedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
