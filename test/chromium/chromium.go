// Package chromium drives Debian's Chromium for tests: it loads pages, reads them, types and clicks, and collects the
// browser's errors.
package chromium

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A Window is a page in Chromium, which is driven through two pipes. Each message is JSON followed by a zero byte.
type Window struct {
	t        *testing.T
	pictures string
	to       *os.File
	from     *bufio.Reader
	session  string
	id       int
	faults   []string // errors reported by the browser
}

// Open starts a browser with an empty page. pictures is the directory for screenshots; if it is empty, none are taken.
func Open(t *testing.T, pictures string) *Window {
	t.Helper()
	return start(t, pictures, profile(t))
}

// OpenSite starts a browser that reaches a site at an address, and trusts a CA (PEM) as it would that of its company.
func OpenSite(t *testing.T, site, address, ca string) *Window {
	t.Helper()
	home := profile(t)
	add := exec.Command("sh", "-ec", `mkdir -p .pki/nssdb; certutil -d sql:.pki/nssdb -N --empty-password; certutil -d sql:.pki/nssdb -A -a -t C,, -n site`)
	add.Dir, add.Stdin = home, strings.NewReader(ca)
	if out, err := add.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return start(t, "", home, "--host-resolver-rules=MAP "+site+" "+address)
}

func start(t *testing.T, pictures, home string, more ...string) *Window {
	t.Helper()
	if testing.Short() {
		t.Skip("a browser takes some seconds to start")
	}
	program, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("chromium is not installed, so no browser has seen the pages")
	}
	theirs, to, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	from, ours, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"--headless", "--disable-lcd-text", "--hide-scrollbars", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update",
		"--disable-sync", "--disable-dev-shm-usage", "--remote-debugging-pipe", "--user-data-dir=" + filepath.Join(home, "data")}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox") // otherwise it refuses to run as root
	}
	cmd := exec.Command(program, append(args, more...)...)
	cmd.Env = append(os.Environ(), "HOME="+home)
	cmd.ExtraFiles = []*os.File{theirs, ours}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	_, _ = theirs.Close(), ours.Close()
	late := time.AfterFunc(5*time.Minute, func() { _ = cmd.Process.Kill() })
	w := &Window{t: t, pictures: pictures, to: to, from: bufio.NewReader(from)}
	t.Cleanup(func() {
		w.session = ""
		w.send("Browser.close", nil)
		_ = cmd.Wait()
		late.Stop()
		_, _ = to.Close(), from.Close()
	})
	var target struct{ TargetID string }
	w.Call("Target.createTarget", map[string]any{"url": "about:blank"}, &target)
	var session struct{ SessionID string }
	w.Call("Target.attachToTarget", map[string]any{"targetId": target.TargetID, "flatten": true}, &session)
	w.session = session.SessionID
	for _, domain := range []string{"Page", "Log", "Runtime"} {
		w.Call(domain+".enable", nil, nil)
	}
	return w
}

func (w *Window) send(method string, params any) {
	w.id++
	m := map[string]any{"id": w.id, "method": method}
	if params != nil {
		m["params"] = params
	}
	if w.session != "" {
		m["sessionId"] = w.session
	}
	text, _ := json.Marshal(m)
	_, _ = w.to.Write(append(text, 0))
}

// Call runs a browser command, and collects any errors reported meanwhile.
func (w *Window) Call(method string, params, result any) {
	w.t.Helper()
	w.send(method, params)
	for {
		text, err := w.from.ReadBytes(0)
		if err != nil {
			w.t.Fatalf("%s: the browser has ended: %v", method, err)
		}
		var m struct {
			ID     int
			Method string
			Params json.RawMessage
			Result json.RawMessage
			Error  *struct{ Message string }
		}
		if err := json.Unmarshal(text[:len(text)-1], &m); err != nil {
			w.t.Fatal(err)
		}
		if m.Method == "Log.entryAdded" || m.Method == "Runtime.exceptionThrown" {
			w.faults = append(w.faults, string(m.Params))
		}
		if m.ID != w.id {
			continue
		}
		if m.Error != nil && method == "Runtime.evaluate" { // the page is being replaced by the next one
			return
		}
		if m.Error != nil {
			w.t.Fatalf("%s: %s", method, m.Error.Message)
		}
		if result != nil {
			if err := json.Unmarshal(m.Result, result); err != nil {
				w.t.Fatal(err)
			}
		}
		return
	}
}

// Eval evaluates an expression on the page and returns its value.
func (w *Window) Eval(expression string) string {
	w.t.Helper()
	var out struct{ Result struct{ Value any } }
	w.Call("Runtime.evaluate", map[string]any{"expression": "String(" + expression + ")"}, &out)
	s, _ := out.Result.Value.(string)
	return s
}

// Until waits for an expression to become true on the page, for as long as the browser runs.
func (w *Window) Until(expression string) {
	w.t.Helper()
	for range 400 {
		if w.Eval("!!("+expression+")") == "true" {
			return
		}
		<-time.After(25 * time.Millisecond)
	}
	w.t.Fatalf("this did not become true: %s; the page says:\n%s", expression, w.Eval("document.body.innerText"))
}

// Ready waits until an element exists and the page has stopped moving, so that the element can be clicked.
func (w *Window) Ready(selector string) {
	w.t.Helper()
	w.Until("document.readyState === 'complete' && document.querySelector('" + selector + "') && document.getAnimations().length === 0")
}

// Load navigates to a URL.
func (w *Window) Load(url string) {
	w.t.Helper()
	w.Call("Page.navigate", map[string]any{"url": url}, nil)
}

// Size resizes the window, for example to that of a phone or a desktop.
func (w *Window) Size(width, height int) {
	w.t.Helper()
	w.Call("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 500}, nil)
}

// Press types one key.
func (w *Window) Press(key string, code int) {
	w.t.Helper()
	text := map[string]string{"Enter": "\r", " ": " "}[key]
	w.Call("Input.dispatchKeyEvent", map[string]any{"type": "keyDown", "key": key, "code": key, "windowsVirtualKeyCode": code, "text": text}, nil)
	w.Call("Input.dispatchKeyEvent", map[string]any{"type": "keyUp", "key": key, "code": key, "windowsVirtualKeyCode": code}, nil)
}

// Fits fails the test if the page is wider than its window.
func (w *Window) Fits(what string) {
	w.t.Helper()
	if got := w.Eval("document.documentElement.scrollWidth - innerWidth"); !strings.HasPrefix(got, "-") && got != "0" {
		w.t.Errorf("%s is %s pixels too wide", what, got)
	}
}

// Well reports the browser's errors to the test: failed scripts, and violations of the pages' policy.
func (w *Window) Well() {
	w.t.Helper()
	if len(w.faults) > 0 {
		w.t.Errorf("the browser complains: %s", strings.Join(w.faults, "\n"))
	}
}

// Picture saves a screenshot, if screenshots are enabled.
func (w *Window) Picture(name string) {
	w.t.Helper()
	if w.pictures == "" {
		return
	}
	var shot struct{ Data string }
	w.Call("Page.captureScreenshot", map[string]any{"format": "png"}, &shot)
	data, err := base64.StdEncoding.DecodeString(shot.Data)
	if err == nil {
		data, err = shrink(data)
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(w.pictures, name+".png"), data, 0o600)
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

// Tab moves the focus until it reaches the place that the expression describes.
func (w *Window) Tab(to string) {
	w.t.Helper()
	for range 100 {
		if w.Press("Tab", 9); w.Eval("!!("+to+")") == "true" {
			return
		}
	}
	w.t.Fatalf("the keyboard does not reach %s", to)
}

// Fill replaces the text of a field, with the keyboard alone.
func (w *Window) Fill(name, text string) {
	w.t.Helper()
	if here := "document.activeElement.name === '" + name + "'"; w.Eval(here) != "true" {
		w.Tab(here)
	}
	w.Call("Input.dispatchKeyEvent", map[string]any{"type": "keyDown", "key": "a", "modifiers": 2, "commands": []string{"selectAll"}}, nil)
	w.Call("Input.insertText", map[string]any{"text": text}, nil)
}

// Views looks at the page on a phone and on a desktop, light and dark.
func (w *Window) Views(name string) {
	w.t.Helper()
	for _, scheme := range []string{"dark", "light"} {
		w.Call("Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme", "value": scheme}}}, nil)
		w.Size(360, 640)
		w.Fits(name)
		w.Picture(name + "-phone-" + scheme)
		w.Size(1000, 720)
		w.Picture(name + "-wide-" + scheme)
	}
}

// DoubleClick clicks twice on an element, as fast as a browser can.
func (w *Window) DoubleClick(selector string) {
	w.t.Helper()
	var x, y float64
	at := w.Eval("(() => { const e = document.querySelector('" + selector + "'); e.scrollIntoView({block: 'center'}); const r = e.getBoundingClientRect(); return (r.x + r.width / 2) + ' ' + (r.y + r.height / 2) })()")
	if _, err := fmt.Sscan(at, &x, &y); err != nil {
		w.t.Fatalf("%s: %s %v", selector, at, err)
	}
	for clicks := 1; clicks <= 2; clicks++ {
		for _, kind := range []string{"mousePressed", "mouseReleased"} {
			w.send("Input.dispatchMouseEvent", map[string]any{"type": kind, "x": x, "y": y, "button": "left", "clickCount": clicks})
		}
	}
}

// profile creates the browser's directory. It avoids t.TempDir, which fails the test if the directory cannot be
// removed, because Chromium's children may still write there after the browser has exited.
func profile(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "chromium")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Logf("the browser's profile is left behind: %v", err)
		}
	})
	return dir
}
