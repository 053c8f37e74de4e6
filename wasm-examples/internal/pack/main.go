// Pack builds the modules of the examples that exist only in Go, and compresses
// them, so that they can be committed and embedded in the program. scripts/wasm
// runs it in the repository's root.
//
// Beside each module it writes a stamp with the version of Go and the hashes of
// the sources. A module is only built again if its sources have changed, because
// each new one adds most of a megabyte to the repository. To move a module to a
// newer Go, delete its stamp.
//
// With -check, pack writes nothing, and fails if a module is older than its
// sources. If the stamp names this version of Go, it also builds the module aside
// and compares the bytes.
package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"

	"github.com/klauspost/compress/zstd"
)

func main() {
	check := flag.Bool("check", false, "write nothing, and fail if a module is not of its sources")
	flag.Parse()
	list, err := goExamples(".")
	for _, e := range list {
		if *check {
			err = errors.Join(err, e.verify())
		} else if e.checkStamp() != nil {
			err = errors.Join(err, e.pack())
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// An example is one whose built-in module is written in Go.
type example struct {
	root   string // the repository
	dir    string // the folder of its sources, below root
	module string // the path of its module, without the suffix of the packed form or the stamp
}

const (
	packedSuffix = ".zst"
	stampSuffix  = ".sum"
)

// goExamples returns the examples that have no module in another language.
func goExamples(root string) ([]example, error) {
	manifests, _ := filepath.Glob(filepath.Join(root, "wasm-examples", "*", "*.yaml")) // the patterns are correct
	var list []example
	for _, manifest := range manifests {
		folder, file := filepath.Split(manifest)
		name := file[:len(file)-len(".yaml")] + ".wasm"
		others, _ := filepath.Glob(filepath.Join(folder, "[^g]*", name))
		if len(others) == 0 {
			dir := filepath.Join("wasm-examples", filepath.Base(folder), "go")
			list = append(list, example{root, dir, filepath.Join(root, dir, name)})
		}
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("%s has no examples in Go: the repository's root expected", root)
	}
	return list, nil
}

// build returns the module of the present sources. Its bytes depend only on them
// and on the version of Go.
func (e example) build() ([]byte, error) {
	work, err := os.MkdirTemp("", "edgecache-pack-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(work)
	out := filepath.Join(work, "module.wasm")
	cmd := exec.Command("go", "build", "-buildvcs=false", "-trimpath", "-buildmode=c-shared", "-ldflags=-s -w -buildid=", "-o", out, ".")
	cmd.Dir = filepath.Join(e.root, e.dir)
	cmd.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOWASM=", "GOFLAGS=", "GOEXPERIMENT=", "GOWORK=off", "CGO_ENABLED=0")
	if said, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("go build in %s: %w\n%s", e.dir, err, said)
	}
	return os.ReadFile(out)
}

// pack writes the compressed module and its stamp.
func (e example) pack() error {
	sums, err := e.sums()
	if err != nil {
		return err
	}
	module, err := e.build()
	if err != nil {
		return err
	}
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return err
	}
	if err := os.WriteFile(e.module+packedSuffix, encoder.EncodeAll(module, nil), 0o644); err != nil {
		return err
	}
	return os.WriteFile(e.module+stampSuffix, []byte(runtime.Version()+"\n"+sums), 0o644)
}

// verify returns an error if the committed module is not that of its sources.
func (e example) verify() error {
	if err := e.checkStamp(); err != nil {
		return err
	}
	version, _, err := e.readStamp()
	if err != nil || version != runtime.Version() { // another Go writes other bytes
		return err
	}
	committed, err := e.unpack()
	if err != nil {
		return err
	}
	module, err := e.build()
	if err != nil {
		return err
	}
	if !bytes.Equal(module, committed) {
		return fmt.Errorf("%s is not what its source says: delete %s, and run make wasm", e.module+packedSuffix, e.module+stampSuffix)
	}
	return nil
}

func (e example) unpack() ([]byte, error) {
	packed, err := os.ReadFile(e.module + packedSuffix)
	if err != nil {
		return nil, err
	}
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	defer decoder.Close()
	return decoder.DecodeAll(packed, nil)
}
