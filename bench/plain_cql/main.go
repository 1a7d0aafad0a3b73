// plain_cql has the helper programs of bench/plain.
//
//	plain_cql proxy LISTEN NODE CONTROL              counts and delays CQL requests (proxy.go)
//	plain_cql plain HOST PORT KEYSPACE               the plain design (plain.go)
//	plain_cql post URL KEY COPIES PINS SECONDS       posts pins (post.go)
//	plain_cql relay LISTEN SERVER                    passes all HTTP requests through one HTTP/2 connection
package main

import (
	"crypto/rand"
	"encoding/base32"
	"encoding/json"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const callers = 64

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func number(text string) int {
	n, err := strconv.Atoi(text)
	check(err)
	return n
}

// A cid is binary: version 1, raw, SHA-256.
type cid []byte

func newCid() cid {
	c := append(cid{1, 0x55, 0x12, 0x20}, make([]byte, 32)...)
	rand.Read(c[4:])
	return c
}

func (c cid) String() string {
	return "b" + strings.ToLower(base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(c))
}

// run calls do for the items 0 to n-1 from all callers, until the limit has passed, and prints one line of JSON.
func run(n int, limit time.Duration, do func(i int) error) {
	var next, done, failed atomic.Int64
	var wg sync.WaitGroup
	began := time.Now()
	for range callers {
		wg.Go(func() {
			for i := int(next.Add(1)) - 1; i < n && time.Since(began) < limit; i = int(next.Add(1)) - 1 {
				if err := do(i); err == nil {
					done.Add(1)
				} else if failed.Add(1) == 1 {
					log.Print(err)
				}
			}
		})
	}
	wg.Wait()
	check(json.NewEncoder(os.Stdout).Encode(map[string]any{
		"done": done.Load(), "failed": failed.Load(), "seconds": time.Since(began).Seconds()}))
}

func main() {
	switch a := os.Args; {
	case len(a) == 5 && a[1] == "proxy":
		runProxy(a[2], a[3], a[4])
	case len(a) == 5 && a[1] == "plain":
		runPlain(a[2], number(a[3]), a[4])
	case len(a) == 7 && a[1] == "post":
		runPost(a[2], a[3], number(a[4]), number(a[5]), time.Duration(number(a[6]))*time.Second)
	case len(a) == 4 && a[1] == "relay":
		runRelay(a[2], a[3])
	default:
		log.Fatal("usage: plain_cql proxy|plain|post|relay ARGUMENTS; see main.go")
	}
}
