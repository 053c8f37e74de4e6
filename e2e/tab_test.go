package e2e_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A tab is a page in Chromium that a test uses like a person.
// It speaks the DevTools protocol over a pipe.
type tab struct {
	t       *testing.T
	to      *os.File
	session string

	mu      sync.Mutex // protects the fields below
	calls   int
	answers map[int]chan reply
	wrong   []string // errors that the page wrote to its console
	refused bool     // the test expects requests to fail
}

type reply struct {
	Result json.RawMessage
	Error  *struct{ Message string }
}

// openTab opens a URL in a new browser, which ends with the test. The test fails
// if the page has errors. The tab may also go to the other URLs.
func openTab(t *testing.T, url string, others ...string) *tab {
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
	if err := startApart(t, cmd, append(others, url)...); err != nil {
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
				Entry struct{ Level, Source string }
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
		logsError := m.Params.Entry.Level == "error" && (m.Params.Entry.Source != "network" || !b.refused)
		if m.Method == "Runtime.exceptionThrown" || logsError || m.Method == "Runtime.consoleAPICalled" && m.Params.Type == "error" {
			b.wrong = append(b.wrong, fmt.Sprintf("%.500s", line))
		}
		b.mu.Unlock()
	}
}

// expectRefusals lets requests fail from now on. The browser logs each as an error.
func (b *tab) expectRefusals() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refused = true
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

// lacks waits until the page shows none of these texts.
func (b *tab) lacks(texts ...string) {
	b.t.Helper()
	testkit.Eventually(b.t, "the page is right", func() error {
		page := b.reads("document.body.innerText")
		for _, text := range texts {
			if strings.Contains(page, text) {
				return fmt.Errorf("%q in:\n%s", text, page)
			}
		}
		return nil
	})
}

// visit goes to a place of the page, and waits until the browser has drawn it.
func (b *tab) visit(place string) {
	b.t.Helper()
	b.reads("location.hash = " + strconv.Quote(place))
	b.settle()
}

// settle waits until the page has drawn what the last events have changed.
func (b *tab) settle() {
	b.t.Helper()
	b.call("Runtime.evaluate", object{"expression": "new Promise((done) => requestAnimationFrame(() => setTimeout(() => requestAnimationFrame(done))))", "awaitPromise": true}, nil)
}

// with waits for the first link, button or label whose text begins with label, and returns the value of an expression about that element e.
func (b *tab) with(label, expression string) (value string) {
	b.t.Helper()
	testkit.Eventually(b.t, "the page has "+label, func() error {
		var found bool
		value, found = strings.CutPrefix(b.reads(`{ const e = [...document.querySelectorAll("a, button, label, summary")].find((e) => e.innerText.startsWith(`+strconv.Quote(label)+`));
			e ? "found " + (`+expression+`) : document.body.innerText }`), "found ")
		if !found {
			return errors.New(value)
		}
		return nil
	})
	return value
}

// click needs no position, which would change while the page loads.
func (b *tab) click(label string) {
	b.t.Helper()
	b.with(label, "e.click()")
	b.settle()
}

// doubleClick clicks twice on the same spot, and lets the page draw in between.
func (b *tab) doubleClick(label string) {
	b.t.Helper()
	var x, y float64
	spot := b.with(label, `e.scrollIntoView({ block: "nearest" }), ((r) => [r.x + r.width / 2, r.y + r.height / 2].join(" "))(e.getBoundingClientRect())`)
	if _, err := fmt.Sscan(spot, &x, &y); err != nil {
		b.t.Fatal(err)
	}
	for i := range 2 {
		for _, kind := range []string{"mousePressed", "mouseReleased"} {
			b.call("Input.dispatchMouseEvent", object{"type": kind, "x": x, "y": y, "button": "left", "clickCount": i + 1}, nil)
		}
		b.settle()
	}
}

// fill gives a value to the field or the list whose label begins so, and leaves the focus there.
func (b *tab) fill(label, value string) {
	b.t.Helper()
	testkit.Until(b.t, "the page takes "+value+" as "+label, func() bool {
		return b.reads(`{ const e = [...document.querySelectorAll("label")].find((e) => e.innerText.startsWith(`+strconv.Quote(label)+`)).control;
			e.focus();
			e.value = `+strconv.Quote(value)+`;
			for (const kind of ["input", "change"]) e.dispatchEvent(new Event(kind));
			e.value }`) == value
	})
	b.settle()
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
