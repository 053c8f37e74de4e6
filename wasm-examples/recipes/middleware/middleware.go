// Command middleware is a handler that consists of middleware for net/http, as its authors wrote it.
package main

import (
	"encoding/json"
	"net"
	"net/http"
	"time"

	"github.com/go-chi/httprate"
	"github.com/rs/cors"
	"github.com/unrolled/secure"

	"github.com/edgecache/edgecache/pdk/go/handler"
)

func init() {
	var chain http.Handler
	handler.Handle(func() error {
		var config struct {
			Origins   []string
			PerMinute int `json:"per_minute"`
		}
		text, _ := handler.Config("")
		if err := json.Unmarshal([]byte(text), &config); err != nil {
			return err
		}
		chain = handler.Proxy(nil)
		chain = httprate.LimitBy(config.PerMinute, time.Minute, address)(chain)
		chain = cors.New(cors.Options{AllowedOrigins: config.Origins, AllowedMethods: []string{"GET", "PUT"}}).Handler(chain)
		chain = secure.New(secure.Options{FrameDeny: true, ContentTypeNosniff: true}).Handler(chain)
		return nil
	}, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { chain.ServeHTTP(w, r) }))
}

// address returns the client's. The node has found it by http.trusted_proxies, so no client can forge it.
func address(r *http.Request) (string, error) {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	return host, err
}

func main() {}
