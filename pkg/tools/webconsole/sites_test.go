package webconsole

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver/servertest"
)

func TestPagesSayWhatTheLossOfASiteWouldDo(t *testing.T) {
	st := shop()
	st.Sites = []api.Site{{Name: "south", State: api.Down, Nodes: []string{"node2"}},
		{Name: "north", State: api.Up, Nodes: []string{"node1", "node3"}, Loss: &api.SiteLoss{Survived: api.No, Answers: []api.SiteAnswer{
			{Question: api.MajorityLeft, Is: api.No, Sentence: "only 1 of 3 votes would be left", Advice: "Add a witness", Command: "clmgr add node"}}}}}
	br := open(t, st, func(b *servertest.Backend) { answers(b, api.CallWhatIf, api.WhatIf{}, nil) })
	br.shows("1/", "Site north if it is lost: NOT survived: only 1 of 3 votes", "Site south is down")
	for _, page := range []string{"1/protection", "1/what-if"} {
		br.shows(page, "If site north is lost", "Is a majority left? no: only 1 of 3 votes would be left", "Add a witness: clmgr add node")
	}
}
