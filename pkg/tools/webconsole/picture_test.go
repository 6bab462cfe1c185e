package webconsole

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver/servertest"
	"github.com/holdfast-ha/holdfast/test/chromium"
)

// spread returns a healthy cluster with so many groups. The first is the parent of the second, and that of the third.
func spread(groups int) api.Status {
	st := shop()
	st.Groups = nil
	for i := range groups {
		name := fmt.Sprint("g", i)
		if i < 4 {
			name = []string{"db", "erp", "web", "mail"}[i]
		}
		g := api.Group{Name: name, Wanted: api.GroupOnline,
			Resources: []api.Resource{{Kind: "service_ip", Name: name + "_ip", State: "running", Address: fmt.Sprint("10.77.1.", 10+i)}}}
		for k := range st.Nodes {
			node := st.Nodes[(i+k)%len(st.Nodes)].Name
			g.Nodes, g.Instances = append(g.Nodes, node), append(g.Instances, api.Instance{Node: node, State: api.GroupOffline})
		}
		g.Instances[0].State = api.GroupOnline
		st.Groups = append(st.Groups, g)
	}
	st.Dependencies = []api.Dependency{{Kind: api.DependsOnParent, Groups: []string{"db", "erp"}},
		{Kind: api.DependsOnParent, Groups: []string{"erp", "web"}}, {Kind: api.StartsAfter, Groups: []string{"db", "mail"}}}
	return st
}

// takeover has node1 dead, and its groups starting on node2.
func takeover(st *api.Status) {
	st.Nodes[0].State, st.Cluster.State, st.Cluster.Quorum.Alive = api.NodeDead, api.ClusterUnstable, 2
	st.Cluster.Quorum.Sentence = "no further failure is survived"
	for i := range st.Groups {
		if g := &st.Groups[i]; g.Nodes[0] == "node1" {
			g.Instances[0].State, g.Instances[1].State = api.GroupOffline, api.GroupAcquiring
			g.Recovery = &api.Recovery{Why: "node1 is dead"}
		}
	}
	for _, name := range st.StoppedWith("db") {
		g := st.Group(name)
		g.Instances[0].State, g.Queued = api.GroupOffline, &api.PendingStep{Op: "acquire", Group: name, Node: g.Nodes[0]}
	}
}

// cellsOf is an expression for the words in a group's row.
func cellsOf(group string) string {
	return `[...document.querySelector('#groups a[href="group?n=` + group + `"]').closest('tr').querySelectorAll('td')].map(c => c.innerText).join()`
}

func TestBrowserShowsThePicture(t *testing.T) {
	w := chromium.Open(t, *pictures)
	b, c := daemon(t, spread(4))
	plans(b, nil)
	b.Own = b.Own[:1]
	possible(b, api.Choice{Op: api.OpMove, Groups: []string{"db"}, Node: "node2", RestartChildren: true})
	w.Size(1280, 720)
	w.Load(<-serve(t, Config{Clusters: []Cluster{{Client: c}}}))
	w.Until("document.querySelector('#groups table')")
	w.Until(cellsOf("db") + " === 'runs,standby,standby' && " + cellsOf("erp") + " === 'standby,runs,standby'")
	left := func(group string) string {
		return `document.querySelector('#graph a[href="group?n=` + group + `"]').getBoundingClientRect().left`
	}
	w.Until(left("db") + " < " + left("erp") + " && " + left("erp") + " < " + left("web") + " && document.querySelectorAll('#graph path').length === 3")
	w.Picture("4-well")
	home := w.Eval("location.href")

	b.Change(takeover)
	w.Until(cellsOf("db") + " === '–,starts,–' && document.querySelector('#graph a.moving').textContent.includes('node2')")
	w.Picture("4-takeover")
	w.Size(360, 640)
	w.Fits("the grid and the graph")
	w.Picture("4-takeover-phone")

	// By keyboard from the graph to a parent, whose move restarts its children.
	b.Change(func(st *api.Status) { st.Nodes[0].State, st.Groups = api.NodeNormal, spread(4).Groups })
	w.Until(cellsOf("db") + " === 'runs,standby,standby'")
	w.Tab("document.activeElement.matches('#graph a')")
	w.Press("Enter", 13)
	w.Until("document.querySelector('h1')?.innerText === 'db' && document.querySelector('#graph path')")
	w.Tab("document.activeElement.innerText?.startsWith('Move db to node2')")
	w.Press("Enter", 13)
	w.Until("document.querySelector('main').innerText.includes('NODE=node2 CHILDREN=restart')")
	if len(b.Requests()) > 0 {
		t.Error("the move began before it was confirmed")
	}
	w.Ready("form button")
	w.DoubleClick("form button")
	w.Until("location.pathname.endsWith('/result') && document.querySelector('h1')?.innerText.includes('accepted')")
	if got := b.Requests(); len(got) != 1 || !got[0].RestartChildren {
		t.Errorf("%+v", got)
	}

	b.Change(func(st *api.Status) { st.Groups = spread(200).Groups })
	w.Size(1280, 900)
	w.Load(home)
	w.Until("document.querySelectorAll('#groups li').length === 200 && document.getElementById('groups').getBoundingClientRect().bottom < 1000")
	w.Picture("200-well")
	b.Change(takeover)
	// One card is for the 67 groups, one for the node, and two for the groups that wait for them.
	w.Until("document.querySelectorAll('#groups details:first-child li.moving').length === 67 && document.querySelectorAll('#problems article').length === 4")
	w.Call("Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme", "value": "dark"}}}, nil)
	w.Picture("200-takeover-dark")
	w.Size(360, 640)
	w.Fits("200 groups")
	w.Picture("200-takeover-phone")
	w.Well()
}

func TestBrowserFillsTheWall(t *testing.T) {
	w := chromium.Open(t, *pictures)
	w.Size(1280, 720)
	for _, count := range []int{1, 12} {
		var all []Cluster
		for i := range count {
			st := spread([]int{4, 200, 12}[i%3])
			if st.Cluster.Name = fmt.Sprint("shop", i); i%5 == 1 {
				takeover(&st)
			}
			_, c := daemon(t, st)
			all = append(all, Cluster{Client: c})
		}
		w.Load(<-serve(t, Config{Clusters: all}))
		w.Until("document.querySelector('nav a[href$=wall]')")
		w.Eval("document.querySelector('nav a[href$=wall]').click()")
		w.Until(fmt.Sprintf("document.querySelectorAll('#wall .rooms > div').length === %d", 3*count+(count+3)/5)) // a takeover adds "On no node"
		w.Until("[...document.querySelectorAll('#wall article')].map(a => a.offsetWidth * a.offsetHeight).reduce((a, b) => a + b) > 0.88 * 1280 * 720")
		w.Until("document.documentElement.scrollHeight <= 720 && [...document.querySelectorAll('.rooms > div')].every(d => d.scrollHeight <= d.clientHeight)")
		w.Picture(fmt.Sprint("wall-", count))
	}
	w.Well()
}

func TestButtonsAreThoseOfTheGate(t *testing.T) {
	br := open(t, spread(4), func(b *servertest.Backend) {
		answers(b, api.CallChoices, api.Choices{Possible: []api.Choice{move("mail", "node3"), {Op: api.OpStart, Nodes: []string{"node1"}}},
			Refused: []api.RefusedChoice{{Request: move("mail", "node2"), Why: "node2 has no room"}}}, nil)
	})
	br.shows("1/group?n=mail", "Move mail to node3 … Start cluster services on node1 … Not possible now Move mail to node2 node2 has no room")
	if _, html := br.get("1/group?n=mail"); strings.Count(html, `href="do?`) != 2 {
		t.Errorf("the page has buttons of its own:\n%s", html)
	}
}

func TestLogOfAFailedStartIsOneClickAway(t *testing.T) {
	st := spread(4)
	st.Groups[3].Instances[1].Failure = "no licence"
	b, c := daemon(t, st)
	var refusal error
	b.Own = append(b.Own, api.CallGroupLog.Of(func(_ context.Context, q api.GroupLogQuery) (api.GroupLog, error) {
		if q.Node == "node3" {
			refusal = api.Errorf(api.CodeForbidden, "no")
		}
		return api.GroupLog{Files: []api.LogEnd{{Path: "/log", Lines: []string{"<b>" + q.Group + " on " + q.Node}}}}, refusal
	}))
	browser := enter(t, <-serve(t, Config{Clusters: []Cluster{{Client: c}}}))
	for path, want := range map[string]string{"1/": `href="log?n=mail&amp;on=node2"`, "1/log?n=mail&on=node2": "&lt;b&gt;mail on node2"} {
		if _, page := browser.get(path); !strings.Contains(page, want) {
			t.Errorf("%s lacks %s:\n%s", path, want, page)
		}
	}
	if _, page := browser.get("1/log?n=mail&on=node3"); !strings.Contains(page, "needs the role admin") {
		t.Error(page)
	}
}
