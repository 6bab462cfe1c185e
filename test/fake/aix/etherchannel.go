package aix

import (
	"slices"
	"strings"
)

// A Channel is an EtherChannel. It only reports: the packets take the interface's real link, whatever its adapters say.
type Channel struct {
	Adapters []*Adapter `json:"adapters"`
	Backup   *Adapter   `json:"backup,omitempty"`
}

// An Adapter is one Ethernet adapter of a Channel.
type Adapter struct {
	Name       string `json:"name"`
	Virtual    bool   `json:"virtual,omitempty"`
	PollUplink bool   `json:"poll_uplink,omitempty"`
	// Cut means that it has no link, or that a virtual adapter has no way out of its server.
	Cut bool `json:"cut,omitempty"`
}

// All lists the adapters, the backup last.
func (ch *Channel) All() []*Adapter {
	if ch.Backup == nil {
		return ch.Adapters
	}
	return append(slices.Clone(ch.Adapters), ch.Backup)
}

// seemsUp reports whether AIX takes the adapter for working.
func (a *Adapter) seemsUp() bool { return !a.Cut || a.Virtual && !a.PollUplink }

// Adapters are devices too, so lsattr knows them beside the disks.
func init() {
	cmd := commands["lsattr"]
	others := cmd.play
	cmd.play = func(c *call) int {
		if c.showAdapterAttributes(c.f['l']) {
			return 0
		}
		return others(c)
	}
	cmd.from = append(cmd.from, Belief{"an EtherChannel has adapter_names and backup_adapter, which may be NONE", "assumed", Guessed},
		Belief{"only a virtual adapter has poll_uplink, as yes or no", "assumed", Guessed})
	commands["lsattr"] = cmd
}

// showAdapterAttributes plays lsattr -El, and reports whether the device is a channel or one of its adapters.
func (c *call) showAdapterAttributes(device string) bool {
	if ch := c.ODM.Channels[device]; ch != nil {
		var names []string
		for _, a := range ch.Adapters {
			names = append(names, a.Name)
		}
		backup := "NONE"
		if ch.Backup != nil {
			backup = ch.Backup.Name
		}
		c.say("adapter_names %s EtherChannel Adapters True", strings.Join(names, ","))
		c.say("backup_adapter %s Adapter used when whole channel fails True", backup)
		return true
	}
	for _, ch := range c.ODM.Channels {
		for _, a := range ch.All() {
			if a.Name != device {
				continue
			}
			c.say("alt_addr 0x000000000000 Alternate Ethernet Address True")
			if a.Virtual {
				c.say("poll_uplink %s Enable Uplink Polling True", map[bool]string{true: "yes", false: "no"}[a.PollUplink])
			}
			return true
		}
	}
	return false
}

// showChannel plays entstat -d. If the real link is down, all adapters are cut.
func (c *call) showChannel(ch *Channel, noLink bool) {
	c.say("Device Type: EtherChannel\n" + noTraffic)
	c.say("\nStatistics for every adapter in the EtherChannel:\n%s\n", strings.Repeat("-", 49))
	c.say("Number of adapters: %d", len(ch.Adapters))
	if ch.Backup != nil {
		active := "primary"
		if !slices.ContainsFunc(ch.Adapters, (*Adapter).seemsUp) {
			active = "backup"
		}
		c.say("Number of backup adapters: 1\nActive channel: %s channel", active)
	}
	for _, a := range ch.All() {
		c.say("\nETHERNET STATISTICS (%s) :", a.Name)
		cut := a.Cut || noLink
		if !a.Virtual {
			c.say("Device Type: 2-Port Gigabit Ethernet-SX PCI-Express Adapter\nLink Status : %s",
				map[bool]string{true: "Down", false: "Up"}[cut])
			continue
		}
		c.say("Device Type: Virtual I/O Ethernet Adapter (l-lan)\n%s", c.Config.answer("lan-state"))
		switch {
		case !a.PollUplink:
		case cut:
			c.say("Bridge Status: %s", c.Config.answer("dead-uplink"))
		default:
			c.say("Bridge Status: Up")
		}
	}
}
