package e2e_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A tab is a page in Chromium that a test uses like a person, by its keyboard.
// It speaks the DevTools protocol over a pipe.
type tab struct {
	t       *testing.T
	to      *os.File
	session string

	mu      sync.Mutex // protects the fields below
	calls   int
	answers map[int]chan reply
	wrong   []string // errors that the page wrote to its console
}

type reply struct {
	Result json.RawMessage
	Error  *struct{ Message string }
}

// openTab opens a URL in a new browser, which ends with the test. The test fails
// if the page has errors.
func openTab(t *testing.T, url string) *tab {
	t.Helper()
	in, to, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	from, out, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	cmd, end := chromium(ctx, t, "--remote-debugging-pipe", "about:blank")
	cmd.ExtraFiles = []*os.File{in, out} // Chromium expects them as 3 and 4
	if err := startApart(t, cmd, url); err != nil {
		t.Fatal(err)
	}
	_, _ = in.Close(), out.Close()
	b := &tab{t: t, to: to, answers: map[int]chan reply{}}
	var reading sync.WaitGroup
	reading.Go(func() { b.read(from) })
	t.Cleanup(func() {
		cancel()
		_ = cmd.Wait() // it was killed
		end()
		reading.Wait()
		_, _ = to.Close(), from.Close()
		b.mu.Lock()
		defer b.mu.Unlock()
		if len(b.wrong) > 0 {
			t.Errorf("the page has errors:\n%s", strings.Join(b.wrong, "\n"))
		}
	})
	var target struct{ TargetID string }
	b.call("Target.createTarget", object{"url": "about:blank"}, &target)
	var attached struct{ SessionID string }
	b.call("Target.attachToTarget", object{"targetId": target.TargetID, "flatten": true}, &attached)
	b.session = attached.SessionID
	for _, domain := range []string{"Runtime.enable", "Log.enable", "Page.enable"} {
		b.call(domain, object{}, nil)
	}
	b.call("Page.navigate", object{"url": url}, nil)
	return b
}

// read takes the messages of the browser, each of which ends with a zero byte.
func (b *tab) read(from *os.File) {
	for r := bufio.NewReader(from); ; {
		line, err := r.ReadBytes(0)
		if err != nil {
			return
		}
		line = bytes.TrimSuffix(line, []byte{0})
		var m struct {
			reply
			ID     int
			Method string
			Params struct {
				Type  string
				Entry struct{ Level string }
			}
		}
		if err := json.Unmarshal(line, &m); err != nil {
			continue
		}
		b.mu.Lock()
		if answer := b.answers[m.ID]; answer != nil {
			answer <- m.reply
			delete(b.answers, m.ID)
		}
		if m.Method == "Runtime.exceptionThrown" || m.Params.Entry.Level == "error" || m.Method == "Runtime.consoleAPICalled" && m.Params.Type == "error" {
			b.wrong = append(b.wrong, fmt.Sprintf("%.500s", line))
		}
		b.mu.Unlock()
	}
}

// call calls a method of the browser, and reads the result into into.
func (b *tab) call(method string, params object, into any) {
	b.t.Helper()
	b.mu.Lock()
	b.calls++
	id, answer := b.calls, make(chan reply, 1)
	b.answers[id] = answer
	b.mu.Unlock()
	message := object{"id": id, "method": method, "params": params}
	if b.session != "" {
		message["sessionId"] = b.session
	}
	if _, err := b.to.WriteString(text(message) + "\x00"); err != nil {
		b.t.Fatal(err)
	}
	select {
	case r := <-answer:
		if r.Error != nil {
			b.t.Fatalf("%s: %s", method, r.Error.Message)
		}
		if into != nil {
			if err := json.Unmarshal(r.Result, into); err != nil {
				b.t.Fatal(err)
			}
		}
	case <-time.After(deadline):
		b.t.Fatalf("%s: the browser does not answer", method)
	}
}

// reads returns the text that an expression has in the page.
func (b *tab) reads(expression string) string {
	b.t.Helper()
	var got struct{ Result struct{ Value any } }
	b.call("Runtime.evaluate", object{"expression": expression, "returnByValue": true}, &got)
	return fmt.Sprint(got.Result.Value)
}

// shows waits until the page shows all these texts.
func (b *tab) shows(texts ...string) {
	b.t.Helper()
	testkit.Eventually(b.t, "the page is right", func() error {
		page := b.reads("document.body.innerText")
		for _, text := range texts {
			if !strings.Contains(page, text) {
				return fmt.Errorf("no %q in:\n%s", text, page)
			}
		}
		return nil
	})
}

// press presses a key. Its code is that of the DOM's keyCode.
func (b *tab) press(key string, code int, types string) {
	b.t.Helper()
	for _, kind := range []string{"rawKeyDown", "keyUp"} {
		event := object{"type": kind, "key": key, "code": key, "windowsVirtualKeyCode": code}
		if types != "" && kind == "rawKeyDown" {
			event["type"], event["text"] = "keyDown", types
		}
		b.call("Input.dispatchKeyEvent", event, nil)
	}
}

// reach presses Tab until the element with this text or label has the focus.
func (b *tab) reach(label string) {
	b.t.Helper()
	var passed []string
	for range 60 {
		b.press("Tab", 9, "")
		at := b.reads(`(e => e.labels?.[0]?.innerText.split("\n")[0] || e.getAttribute("aria-label") || e.innerText)(document.activeElement)`)
		if strings.TrimSpace(at) == label {
			return
		}
		passed = append(passed, at)
	}
	b.t.Fatalf("the key Tab does not lead to %q, but to %q", label, passed)
}

func (b *tab) enter() {
	b.t.Helper()
	b.press("Enter", 13, "\r")
}

func (b *tab) types(text string) {
	b.t.Helper()
	b.call("Input.insertText", object{"text": text}, nil)
}
