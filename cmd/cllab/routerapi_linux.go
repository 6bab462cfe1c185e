package main

import (
	"bufio"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// The router's API takes one line per connection: "describe ADDRESS", or "replace ADDRESS [NODE]". The answer is "ok",
// with the node for describe, or "error ...". It is on the network, so a node that is cut off cannot reach it.
func (r *router) offerAPI() error {
	l, err := net.Listen("tcp4", r.sup.cfg.GatewayAddress()+":"+strconv.Itoa(lab.CloudAPIPort))
	if err != nil {
		return err
	}
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go r.serve(conn)
		}
	}()
	return nil
}

func (r *router) setAPI(state lab.APIState, delay *time.Duration) error {
	delayed := delay != nil && *delay > 0
	switch {
	case delayed && (state == lab.APISlow || state == lab.APILate):
	case !delayed && (state == lab.APIWorking || state == lab.APIAway || state == lab.APISilent):
		delay = new(time.Duration)
	default:
		return errors.New("the API can be working, away, silent, slow DELAY or late DELAY, such as: cllab cloud api late 30s")
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.api, r.delay = state, *delay
	r.sup.events.add(lab.Event{Kind: lab.OpAPI, Detail: string(state)})
	return nil
}

func (r *router) serve(conn net.Conn) {
	defer conn.Close()
	conn.SetReadDeadline(time.Now().Add(time.Hour))
	line, err := bufio.NewReader(io.LimitReader(conn, 256)).ReadString('\n')
	if err != nil {
		return
	}
	r.mu.Lock()
	state, delay := r.api, r.delay
	r.mu.Unlock()
	switch state {
	case lab.APIAway:
		fmt.Fprintln(conn, "error the service is unavailable")
	case lab.APISilent:
		_, _ = conn.Read(make([]byte, 1)) // until the caller gives up
	case lab.APILate:
		fmt.Fprintln(conn, r.call(strings.Fields(line), delay))
	default:
		answer := r.call(strings.Fields(line), 0)
		time.Sleep(delay)
		fmt.Fprintln(conn, answer)
	}
}

func (r *router) call(words []string, late time.Duration) string {
	switch {
	case len(words) == 2 && words[0] == "describe":
		return "ok " + strings.Join(r.status().Routes[words[1]], " ")
	case len(words) < 2 || words[0] != "replace":
		return "error want: describe ADDRESS or replace ADDRESS [NODE]"
	}
	r.sup.events.add(lab.Event{Node: at(words, 2), Kind: lab.EventRouteAsked, Detail: words[1]})
	time.Sleep(late)
	if err := r.order(lab.Request{Op: lab.OpRoute, What: words[1], Node: at(words, 2)}); err != nil {
		return "error " + err.Error()
	}
	return "ok"
}

//go:embed route-agent.sh
var routeAgent string

const agentsPoint = "/usr/lib/ocf/resource.d"

// showRouteAgents adds the provider cllab to the machine's OCF agents, for this node only. A machine without that
// directory gets none, because making it would change the machine.
func (b *rootBuilder) showRouteAgents(api string) {
	providers, err := os.ReadDir(agentsPoint)
	if api == "" || err != nil {
		return
	}
	b.mount("tmpfs", agentsPoint, "tmpfs", 0, "mode=755")
	for _, p := range providers {
		if st, err := os.Stat(agentsPoint + "/" + p.Name()); err == nil && st.IsDir() {
			b.bind(agentsPoint+"/"+p.Name(), agentsPoint+"/"+p.Name())
		}
	}
	b.directory(agentsPoint + "/cllab")
	script := strings.Replace(routeAgent, "@API@", api+"/"+strconv.Itoa(lab.CloudAPIPort), 1)
	for _, name := range []string{"move-ip", "vip"} {
		b.fail("write the agent "+name, os.WriteFile(b.root+agentsPoint+"/cllab/"+name, []byte(script), 0o755))
	}
}
