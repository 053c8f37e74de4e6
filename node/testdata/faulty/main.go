// Faulty runs a node that reports made-up faults, until it is killed. Its arguments are the
// configuration file, and then the kind, subject, text and remedy of each fault.
package main

import (
	"log"
	"os"
	"slices"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/node"
	"github.com/edgecache/edgecache/node/config"
)

func main() {
	o := node.Options{Source: config.Source{File: os.Args[1]}, Log: os.Stderr}
	for f := range slices.Chunk(os.Args[2:], 4) {
		o.Faults = append(o.Faults, fault.Fault{Kind: fault.Kind(f[0]), Subject: f[1], Text: f[2], Remedy: f[3]})
	}
	cfg, _, err := o.Source.Load()
	if err != nil {
		log.Fatal(err)
	}
	n, err := node.New(cfg, o)
	if err != nil {
		log.Fatal(err)
	}
	if err := n.Open(); err != nil {
		log.Fatal(err)
	}
	select {}
}
