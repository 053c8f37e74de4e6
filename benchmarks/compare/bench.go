package main

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// A bench is one run of compare. It has the run's directory, its cores and the
// processes that it started. What several figures use is started only once.
type bench struct {
	options
	dir    string
	cores  cores
	shared map[string]any
	stops  []func() error // run in reverse by close

	site *site // of the last figure; nil: that had none

	twoCores bool     // see contest
	launcher []string // a command that starts nodes, see surroundings; nil: they start by themselves
}

func newBench(o options) (*bench, error) {
	program, err := filepath.Abs(o.program)
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(program); err != nil {
		return nil, fmt.Errorf("%w; build it with make build", err)
	}
	o.program = program
	if o.root, err = filepath.Abs(".."); err != nil {
		return nil, err
	}
	for _, other := range []*string{&o.against, &o.beside} {
		if *other == "" {
			continue
		}
		if *other, err = filepath.Abs(*other); err != nil {
			return nil, err
		}
	}
	b := &bench{options: o, shared: map[string]any{}}
	if b.cores, err = pickCores(); err != nil {
		return nil, err
	}
	if b.cores.server == b.cores.load {
		b.progress("only one core may be used: servers and load share it, and the figures say little")
	}
	if err := pin(os.Getpid(), b.cores.load); err != nil {
		return nil, err
	}
	return b, b.makeDir("")
}

// apart returns a bench with a directory and processes of its own. The caller closes it.
func (b *bench) apart() (*bench, error) {
	own := &bench{options: b.options, cores: b.cores, shared: map[string]any{}}
	return own, own.makeDir(b.dir)
}

func (b *bench) makeDir(parent string) (err error) {
	if b.dir, err = os.MkdirTemp(parent, "compare-"); err != nil {
		return err
	}
	// Varnish gives up root, and must still be able to read its
	// configuration here.
	if err := os.Chmod(b.dir, 0o755); err != nil {
		return errors.Join(err, os.RemoveAll(b.dir))
	}
	return nil
}

// close ends everything that was started and removes the directory.
func (b *bench) close() error {
	errs := []error{b.closeSite()}
	for _, stop := range slices.Backward(b.stops) {
		errs = append(errs, stop())
	}
	b.stops = nil
	return errors.Join(append(errs, os.RemoveAll(b.dir))...)
}

func (b *bench) progress(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }

// once calls start for the first call with a name, and returns the same result
// for all later ones.
func once[T any](b *bench, name string, start func() (T, error)) (T, error) {
	if made, ok := b.shared[name]; ok {
		return made.(T), nil
	}
	made, err := start()
	if err == nil {
		b.shared[name] = made
	}
	return made, err
}

// need returns errMissing if a program is not installed.
func (b *bench) need(program, pkg string) error {
	if _, err := exec.LookPath(program); err != nil {
		return missing(program, "scripts/install/peers installs "+pkg)
	}
	return nil
}

// command returns a program that runs on the given cores and is killed when
// this process ends.
func (b *bench) command(ctx context.Context, cpus string, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "taskset", append([]string{"-c", cpus, name}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Dir = b.dir
	cmd.Env = slices.DeleteFunc(os.Environ(), tunesGo)
	return cmd
}

// tunesGo reports whether a variable, which may be meant for the compiler, would
// make a server run otherwise than it does for its users.
func tunesGo(variable string) bool {
	name, _, _ := strings.Cut(variable, "=")
	return name == "GOGC" || name == "GOMEMLIMIT" || name == "GOMAXPROCS"
}

// A process is a server that was started, and its children.
type process struct {
	cmd   *exec.Cmd
	log   string
	ended chan struct{}
	cores int // that it may use
}

// start runs a server on the servers' core until the bench is closed. It
// returns once ready returns nil.
func (b *bench) start(ctx context.Context, ready func() error, name string, args ...string) (*process, error) {
	return b.startOn(ctx, b.serverCores(), ready, name, args...)
}

func (b *bench) serverCores() string {
	if b.twoCores {
		return b.cores.both()
	}
	return core(b.cores.server)
}

// startOn is start on the given cores.
func (b *bench) startOn(ctx context.Context, cpus string, ready func() error, name string, args ...string) (*process, error) {
	cmd := b.command(context.WithoutCancel(ctx), cpus, name, args...)
	log, err := os.CreateTemp(b.dir, filepath.Base(name)+"-*.log")
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &process{cmd: cmd, log: log.Name(), ended: make(chan struct{}), cores: countCores(cpus)}
	go func() {
		_ = cmd.Wait() // the log says how it ended
		close(p.ended)
	}()
	b.stops = append(b.stops, p.stop)
	if err := p.await(ctx, ready); err != nil {
		return nil, fmt.Errorf("%s: %w; it said: %s", filepath.Base(name), err, p.said())
	}
	return p, nil
}

const (
	startLimit = 20 * time.Second
	stopLimit  = 3 * time.Second
)

// await polls ready until it returns nil, the process ends or the time is up.
func (p *process) await(ctx context.Context, ready func() error) error {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	return poll(ctx, func() error {
		select {
		case <-p.ended:
			return errors.Join(errEnded, ready())
		default:
			return ready()
		}
	})
}

var errEnded = errors.New("ended by itself")

// poll calls check until it returns nil or errEnded, or until ctx ends.
func poll(ctx context.Context, check func() error) error {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		err := check()
		if err == nil || errors.Is(err, errEnded) {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		case <-tick.C:
		}
	}
}

// said returns the last part of the process's output.
func (p *process) said() string {
	text, err := os.ReadFile(p.log)
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-600):])
}

// stop ends the process, and then kills the rest of its process group.
func (p *process) stop() error {
	group := -p.cmd.Process.Pid
	_ = p.cmd.Process.Signal(syscall.SIGTERM) // an error means that it has ended already
	select {
	case <-p.ended:
	case <-time.After(stopLimit):
	}
	if err := syscall.Kill(group, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
		return err
	}
	<-p.ended
	return nil
}

// write writes a file of the run and returns its path.
func (b *bench) write(name, text string) (string, error) {
	path := filepath.Join(b.dir, name)
	return path, os.WriteFile(path, []byte(text), 0o644)
}

// writeNew is write for a file that is in use beside others of its kind.
func (b *bench) writeNew(kind, text string) (string, error) {
	return b.write(kind+"-"+rand.Text(), text)
}

// writeShared is writeNew for a text that several sides read. It is written only once.
func (b *bench) writeShared(kind, text string) (string, error) {
	name := fmt.Sprintf("%s-%x", kind, sha256.Sum256([]byte(text)))
	return once(b, name, func() (string, error) { return b.write(name, text) })
}
