package main

import (
	"context"
	"errors"
	"fmt"
)

// ownMemory returns the MiB that a mirror holds itself, after hits among 1 000 small responses. The pages of the
// program are named apart, because the kernel shares them among processes, and drops them when it needs room.
func ownMemory(ctx context.Context, b *bench) (r result, err error) {
	if b, err = b.apart(); err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, b.close()) }()
	b.beside = ""
	entrants, err := workload{mirror: true, names: 1000, draw: evenly, nginx: []nginxSetting{nginxPlain}}.contest().start(ctx, b)
	if err != nil {
		return r, err
	}
	own, program := make([]float64, len(entrants)), make([]float64, len(entrants))
	for i, processes := range readClocks(entrants) {
		for pid := range processes { // one that has ended takes nothing
			anonymous, _ := mebibytesOf(pid, "RssAnon")
			shared, _ := mebibytesOf(pid, "RssShmem")
			files, _ := mebibytesOf(pid, "RssFile")
			own[i], program[i] = max(own[i], anonymous+shared), max(program[i], files)
		}
	}
	r.summarise(own[:firstPeer])
	r.beside = fmt.Sprintf("%.0f against %.0f MiB; the program's pages: %.0f against %.0f MiB",
		r.value, own[firstPeer], median(program[:firstPeer]), program[firstPeer])
	return r, nil
}
