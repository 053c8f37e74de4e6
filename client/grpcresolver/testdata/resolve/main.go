// Resolve lets tests in other modules read what the resolver gives to gRPC. It
// prints a line with the service and its addresses at each change, until its input
// ends:
//
//	EDGECACHE_TOKEN=… resolve NODE SERVICE
package main

import (
	"fmt"
	"io"
	"log"
	"net/url"
	"os"

	"google.golang.org/grpc/resolver"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/client/grpcresolver"
)

// A printer stands in for a connection of gRPC.
type printer struct {
	resolver.ClientConn
	service string
}

func (p printer) UpdateState(s resolver.State) error {
	line := p.service
	for _, a := range s.Addresses {
		line += " " + a.Addr
	}
	_, err := fmt.Println(line)
	return err
}

func (p printer) ReportError(err error) { log.Print(err) }

func main() {
	if len(os.Args) != 3 {
		log.Fatal("a node and a service expected")
	}
	node, err := client.New(client.Options{Address: os.Args[1], Token: os.Getenv("EDGECACHE_TOKEN")})
	if err != nil {
		log.Fatal(err)
	}
	target := resolver.Target{URL: url.URL{Scheme: grpcresolver.Scheme, Path: "/" + os.Args[2]}}
	if _, err := grpcresolver.New(grpcresolver.WithClients(node)).Build(target, printer{service: os.Args[2]}, resolver.BuildOptions{}); err != nil {
		log.Fatal(err)
	}
	_, _ = io.Copy(io.Discard, os.Stdin) // an error ends the program too
}
