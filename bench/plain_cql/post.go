package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"time"
)

func runPost(server, key string, copies, pins int, limit time.Duration) {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: callers}, Timeout: time.Minute}
	meta := ""
	if copies > 1 {
		meta = fmt.Sprintf(`,"meta":{"pinfold.replicas":"%d"}`, copies)
	}
	run(pins, limit, func(i int) error {
		body := fmt.Sprintf(`{"cid":"%s","name":"x%d"%s}`, newCid(), i, meta)
		request, err := http.NewRequest("POST", server+"/pins", strings.NewReader(body))
		check(err)
		request.Header.Set("Authorization", "Bearer "+key)
		request.Header.Set("Content-Type", "application/json")
		reply, err := client.Do(request)
		if err != nil {
			return err
		}
		defer reply.Body.Close()
		text, err := io.ReadAll(reply.Body)
		if err == nil && reply.StatusCode != http.StatusAccepted {
			err = fmt.Errorf("%s: %s", reply.Status, text)
		}
		return err
	})
}

func runRelay(listen, server string) {
	var both, http2 http.Protocols
	both.SetHTTP1(true)
	both.SetUnencryptedHTTP2(true)
	http2.SetUnencryptedHTTP2(true)
	relay := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server})
	relay.FlushInterval = -1
	relay.Transport = &http.Transport{
		Protocols: &http2, MaxConnsPerHost: 1, HTTP2: &http.HTTP2Config{StrictMaxConcurrentRequests: true}}
	check((&http.Server{Addr: listen, Handler: relay, Protocols: &both}).ListenAndServe())
}
