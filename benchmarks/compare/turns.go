package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// turn is so short that all sides meet the same changes of the machine's speed.
const turn = 50 * time.Millisecond

// A generator is a program that sends requests until it is interrupted.
type generator struct {
	program, pkg string
	args         []string
	answers      func(output string) (float64, error) // called after the program has ended
}

// A share is what one server did in a round.
type share struct {
	answers float64
	cpu     time.Duration
}

func (s share) sample(loaded time.Duration) sample {
	return sample{cpu: s.cpu.Seconds() * 1e6 / s.answers, rate: s.answers / loaded.Seconds(), server: s.cpu.Seconds() / loaded.Seconds()}
}

// takeTurns loads each server for the duration, in turns of a random order. A
// server pays for all its CPU time until it is idle again, so work that it puts
// off, such as garbage collection and compaction, counts too.
func (b *bench) takeTurns(ctx context.Context, entrants []*entrant, round int, duration time.Duration) ([]share, error) {
	ctx, cancel := context.WithCancel(ctx)
	loads := make([][]*pausedLoad, len(entrants))
	defer func() {
		cancel()
		for _, l := range slices.Concat(loads...) {
			_ = l.cmd.Wait() // finish has waited already, unless the round failed
		}
	}()
	for i, e := range entrants {
		for _, load := range append(slices.Clip(e.otherLoads), e.load) {
			g, err := load(round)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", e.name, err)
			}
			l, err := b.startPaused(ctx, g)
			if err != nil {
				return nil, err
			}
			loads[i] = append(loads[i], l)
		}
	}
	began := awaitIdle(ctx, entrants) // or the node whose metrics were read last would still pay for that
	for turns := range max(1, int(duration/turn)) {
		for _, i := range rand.Perm(len(loads)) {
			if err := loads[i][turns%len(loads[i])].run(ctx); err != nil {
				return nil, err
			}
		}
	}
	shares := make([]share, len(entrants))
	for i, own := range loads {
		for _, l := range own {
			answers, err := l.finish()
			if err != nil {
				return nil, fmt.Errorf("%s: %w", entrants[i].name, err)
			}
			shares[i].answers += answers
		}
	}
	for i, ended := range awaitIdle(ctx, entrants) {
		shares[i].cpu = ended.since(began[i], entrants[i].server.cores+entrants[i].helpers)
	}
	return shares, ctx.Err()
}

// A pausedLoad is a generator that runs only in its turns. It keeps its
// connections between them.
type pausedLoad struct {
	generator
	cmd    *exec.Cmd
	output bytes.Buffer
}

func (b *bench) startPaused(ctx context.Context, g generator) (*pausedLoad, error) {
	if err := b.need(g.program, g.pkg); err != nil {
		return nil, err
	}
	l := &pausedLoad{generator: g, cmd: b.command(ctx, core(b.cores.load), g.program, g.args...)}
	l.cmd.Stdout, l.cmd.Stderr = &l.output, &l.output
	if err := l.cmd.Start(); err != nil {
		return nil, err
	}
	return l, l.cmd.Process.Signal(syscall.SIGSTOP)
}

// run lets the generator have one turn.
func (l *pausedLoad) run(ctx context.Context) error {
	if err := l.cmd.Process.Signal(syscall.SIGCONT); err != nil {
		return err
	}
	if !pause(ctx, turn) {
		return ctx.Err()
	}
	return l.cmd.Process.Signal(syscall.SIGSTOP)
}

// finish ends the generator, and returns how many answers it got.
func (l *pausedLoad) finish() (float64, error) {
	pid := l.cmd.Process.Pid
	// wrk reports only if the signal reaches its first thread.
	if err := errors.Join(unix.Tgkill(pid, pid, unix.SIGINT), l.cmd.Process.Signal(syscall.SIGCONT)); err != nil {
		return 0, err
	}
	hung := time.AfterFunc(startLimit, func() { _ = l.cmd.Process.Kill() }) // an error means that it has ended
	defer hung.Stop()
	_ = l.cmd.Wait() // the signal ends redis-benchmark with an error; the count of answers tells whether all went well
	answers, err := l.answers(l.output.String())
	if err == nil && answers == 0 {
		err = errors.New("no request was answered")
	}
	if err != nil {
		return 0, fmt.Errorf("%s: %w; it said: %.600q", l.program, err, l.output.String())
	}
	return answers, nil
}
