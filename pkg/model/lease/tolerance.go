package lease

import (
	"errors"
	"time"
)

// The tolerance T is how long mere silence is tolerated; see pkg/model/lease/doc.go.
const (
	DefaultTolerance   = 5 * time.Second // for the default profile; the others have none
	MinTolerance       = time.Second
	MaxTolerance       = 10 * time.Minute
	MigrationTolerance = 2 * time.Minute // for a node whose migration was announced
)

const (
	// comeBack is the time that a node gets after a disruption to find the leader and obtain a grant.
	comeBack = 400 * time.Millisecond
	// beforeWatchdog lets the deadman reset the node before its watchdog would.
	beforeWatchdog = 100 * time.Millisecond
	// leastStop is the minimum time from L_soft to the watchdog's timeout, during which groups stop cleanly.
	leastStop = 1100 * time.Millisecond

	// With power switches the lease is long: it outlasts a blackout and the following election, and leaves more time to
	// stop.
	blackout      = 30 * time.Second
	afterBlackout = 3 * time.Second
	longStop      = 5 * time.Second

	maxWatchdog = 10 * time.Minute
)

// A Choice holds the inputs that determine one node's timings.
type Choice struct {
	Profile   string
	Single    map[string]time.Duration // individual overrides; see Keys
	Tolerance time.Duration            // 0 means the profile's lease
	Implied   bool                     // the tolerance is a default, so it must never shorten or invalidate the lease
	Switches  bool                     // every node has a power switch, so proof by time is only the fallback
}

// Params applies the tolerance to the profile, and then the individual overrides. The error lists any inconsistencies.
func (c Choice) Params() (Params, error) {
	plain, err := Profile(c.Profile)
	if err == nil {
		plain, err = plain.With(c.Single)
	}
	if err != nil {
		return plain, err
	}
	plainErr := errors.Join(plain.Validate()...)
	if c.Tolerance == 0 || c.Implied && plainErr != nil { // a default must not make faulty timings pass
		return plain, plainErr
	}
	p := c.patient(plain)
	err = errors.Join(p.Validate()...)
	if c.Implied && (err != nil || p.Soft < plain.Soft) {
		return plain, nil
	}
	return p, err
}

// patient derives whichever of L_soft, L_hard and W are unset, so that they fit those that are set.
func (c Choice) patient(p Params) Params {
	soft, stop := max(c.Tolerance+p.Renew+comeBack, p.leastSoft()), p.stopTime()
	if c.Switches {
		soft, stop = max(soft, max(c.Tolerance, blackout)+afterBlackout), max(stop, longStop)
	}
	if set, ok := c.Single["l_soft"]; ok {
		soft = set
	}
	p = p.lasting(soft, stop)
	if hard, ok := c.Single["l_hard"]; ok {
		p = p.within(hard + beforeWatchdog)
		p.Watchdog = WholeSeconds(hard + beforeWatchdog)
	}
	if w, ok := c.Single["watchdog_timeout"]; ok {
		p = p.within(w)
	}
	p, _ = p.within(maxWatchdog).With(c.Single) // Params has checked the keys
	return p
}

// stopTime returns the time that the profile gives groups to stop, from L_soft to the watchdog's timeout.
func (p Params) stopTime() time.Duration {
	own := profiles[p.Profile]
	return max(leastStop, own.Hard-own.Soft+beforeWatchdog)
}

// lasting returns the timings with that L_soft, and with stop or a little more between it and the watchdog's timeout.
func (p Params) lasting(soft, stop time.Duration) Params {
	p.Soft, p.Watchdog = soft, WholeSeconds(soft+stop)
	p.Hard = p.Watchdog - beforeWatchdog
	return p
}

// within shortens the lease until it ends before a watchdog timeout of w. The result may not be valid.
func (p Params) within(w time.Duration) Params {
	if p.Watchdog <= w {
		return p
	}
	stop := min(p.Watchdog-p.Soft, max(leastStop, (w/8).Truncate(beforeWatchdog)))
	p.Watchdog, p.Hard, p.Soft = w, min(p.Hard, w-beforeWatchdog), min(p.Soft, w-stop)
	return p
}

// Fit returns timings for a watchdog whose timeout cannot exceed limit. They are never longer than p. If no valid
// timings are that short, it returns p.
func (p Params) Fit(limit time.Duration) Params {
	if short := p.within(limit); len(short.Validate()) == 0 {
		return short
	}
	return p
}

// Migrating returns the timings of a node during its migration. Individual overrides do not shorten them, because the
// migration was requested later and specifically for this node.
func (p Params) Migrating() Params {
	if p.Bears() >= MigrationTolerance {
		return p
	}
	watchdog := p.Watchdog
	p = p.lasting(MigrationTolerance+p.Renew+comeBack, p.stopTime())
	p.Watchdog = max(p.Watchdog, watchdog)
	return p.Fit(maxWatchdog)
}

// Bears returns the longest pause or disconnection of one node that its lease outlasts.
func (p Params) Bears() time.Duration { return max(0, p.Soft-p.Renew-comeBack) }

// BearsBlackout returns the longest time without any majority that the lease outlasts, allowing for the election that
// must follow.
func (p Params) BearsBlackout() time.Duration {
	if p.Soft >= blackout+afterBlackout {
		return p.Soft - max(afterBlackout, p.Renew+p.ElectionP99)
	}
	return max(0, p.Bears()-p.ElectionP99).Truncate(beforeWatchdog)
}

// WholeSeconds rounds up to whole seconds, the unit of watchdogs.
func WholeSeconds(d time.Duration) time.Duration { return (d + time.Second - 1).Truncate(time.Second) }

// Stale returns how long a node may go without hearing from a leader before its status counts as stale. It does not
// follow L_soft, because a long lease keeps groups running but does not make information fresher.
func (p Params) Stale() time.Duration { return max(profiles[p.Profile].Soft, p.leastSoft()) }

// Short removes the tolerance from the timings. No timing ends up longer than before, or than in the profile. Valid
// timings stay valid.
func (p Params) Short() Params {
	own, err := Profile(p.Profile)
	if err != nil {
		return p
	}
	p.Watchdog, p.Hard, p.Soft, p.Renew = min(p.Watchdog, own.Watchdog), min(p.Hard, own.Hard), min(p.Soft, own.Soft), min(p.Renew, own.Renew)
	p.MaxAge, p.Margin = min(p.MaxAge, own.MaxAge), min(p.Margin, own.Margin)
	return p
}
