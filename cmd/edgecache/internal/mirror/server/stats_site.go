package server

import (
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/variant"
	"github.com/edgecache/edgecache/internal/model/traffic"
)

func (c *conn) viewsPage() bool {
	return c.setup != nil && c.setup.Website && c.request.reads() && c.asksForPage()
}

// mayFallBackOnStranger is false for the reads that no stranger's copy would answer, even if the mirror had them.
func (c *conn) mayFallBackOnStranger() bool {
	if c.setup == nil || !c.setup.Website || !c.request.reads() || !c.counted.IsRead() {
		return false
	}
	switch mirror.Reason(c.counted.Reason) {
	case reasonRule, reasonName, traffic.ReasonHandler:
		return false
	case reasonRequest:
		return c.query.Name != "" && !c.counted.Unmet
	}
	return c.otherCredential() == ""
}

// describeStrangersCopy tells the forecast what else an outage would look up for a read of a site.
func (c *conn) describeStrangersCopy(d *traffic.Details) {
	s := c.server
	switch name, whyNone := c.strangersCopy(); {
	case name != "" && c.suitsStrangersCopy():
		d.StrangersCopy = name
		d.WhyNoCopy = func() string { return s.stranger.Lack(s.digest(name)) }
	case name == "" && whyNone != "" && c.asksForPage():
		d.WhyNoCopy = func() string { return whyNone }
	}
}

// suitsStrangersCopy is false if the request wants another format than this node's copy has, or a fragment of it.
func (c *conn) suitsStrangersCopy() bool {
	held := c.stranger().held(c.server.base)
	return !held.isResponse() || c.setup.FitOfStrangers(c.request.fields, held.Record) != variant.FitNone
}
