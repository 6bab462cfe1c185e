package availability

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// A Moment is a time in milliseconds since 1970.
type Moment int64

// MomentOf converts a time.
func MomentOf(t time.Time) Moment { return Moment(t.UnixMilli()) }

// Time converts a moment.
func (m Moment) Time() time.Time { return time.UnixMilli(int64(m)).UTC() }

// Add returns a later moment.
func (m Moment) Add(d time.Duration) Moment { return m + Moment(d.Milliseconds()) }

// Sub returns the time since an earlier moment.
func (m Moment) Sub(earlier Moment) time.Duration { return time.Duration(m-earlier) * time.Millisecond }

// States that a point may have beside those of the API. Their meaning depends on its neighbours. They are stored.
const (
	Gap        api.SpanState = ""            // this node did not see the group
	Starting   api.SpanState = "starting"    // for the same reason for which it stopped
	FirstStart api.SpanState = "first start" // it has never run, so nothing is interrupted
	WithParent api.SpanState = "with parent" // it stops or waits because of a parent
	NoNode     api.SpanState = "no node"     // cluster services run on none of its nodes
	Deleted    api.SpanState = "deleted"
)

// Trust orders the sources of a point. The numbers are stored.
type Trust uint8

const (
	Unseen    Trust = 0 // a gap in which other nodes may have gone on
	Off       Trust = 1 // a gap in which no node led, and this daemon did not run
	NoQuorum  Trust = 2 // a gap in which no node led
	Alone     Trust = 3 // the holder saw the group while it heard no leader
	Led       Trust = 4 // the log said so
	Leading   Trust = 5 // the log said so on the leader. All nodes take that, so that their records become the same
	Witnessed Trust = 6 // the holder knew sooner or longer than the log
)

// A Fact is what a point says. Many points share one.
type Fact struct {
	State   api.SpanState `json:"state,omitempty"`
	Step    api.PhaseName `json:"step,omitempty"`
	Trust   Trust         `json:"trust,omitempty"`
	Nodes   string        `json:"nodes,omitempty"`   // where it ran, started or stopped, with commas
	Parents string        `json:"parents,omitempty"` // with commas
	Why     string        `json:"why,omitempty"`
	// Proof is set on the first point after a lost node's silence; see api.Takeover.
	Proof string `json:"proof,omitempty"`
	// Late says of a fault that both its beginning and its end are noticed only after some seconds.
	Late bool `json:"late,omitempty"`
	// InOrder says of a gap that the daemon was asked to end.
	InOrder bool `json:"in_order,omitempty"`
}

// A Point is the beginning of a fact.
type Point struct {
	At         Moment
	Generation uint32 // of the group; see Generation
	Fact
}

// Generation shortens a group's generation to the low bits of its epoch and of its count. A forced configuration begins
// a new epoch, which counts anew.
func Generation(of uint64) uint32 {
	return uint32(of>>40<<24 | of&(1<<24-1)) //nolint:gosec // only neighbours are compared
}

// point is a Point in 16 bytes.
type point struct {
	at               Moment
	fact, generation uint32
}

func (p point) same(q point) bool { return p.fact == q.fact && p.generation == q.generation }

// A Record has the tracks of all groups. Its zero value is empty. It is not safe for concurrent use.
type Record struct {
	tracks  map[string][]point
	facts   []Fact
	numbers map[Fact]uint32
	changed map[string]Moment // by group: the earliest change that Changes has not returned
}

func (r *Record) number(f Fact) uint32 {
	n, known := r.numbers[f]
	if !known {
		if r.numbers == nil {
			r.numbers = map[Fact]uint32{}
		}
		n = uint32(len(r.facts)) //nolint:gosec // maxPoints bounds it
		r.facts, r.numbers[f] = append(r.facts, f), n
	}
	return n
}

func (r *Record) pack(p Point) point   { return point{p.At, r.number(p.Fact), p.Generation} }
func (r *Record) unpack(p point) Point { return Point{p.at, p.generation, r.facts[p.fact]} }

// before counts the points before a moment.
func before(track []point, at Moment) int {
	n, _ := slices.BinarySearchFunc(track, at, func(p point, at Moment) int { return cmp.Compare(p.at, at) })
	return n
}

// Groups lists the groups that have a track, also deleted ones.
func (r *Record) Groups() []string { return slices.Sorted(maps.Keys(r.tracks)) }

// At returns the point that is in force at a moment.
func (r *Record) At(group string, at Moment) (p Point, ok bool) {
	track := r.tracks[group]
	if n := before(track, at+1); n > 0 {
		return r.unpack(track[n-1]), true
	}
	return p, false
}

// Since returns when a group's present state began, whoever has seen it.
func (r *Record) Since(group string) Moment {
	track := r.tracks[group]
	n := len(track) - 1
	for n > 0 && r.facts[track[n-1].fact].State == r.facts[track[n].fact].State && track[n-1].generation == track[n].generation {
		n--
	}
	return track[n].at
}

// End returns the time of the newest point.
func (r *Record) End() (end Moment) {
	for _, track := range r.tracks {
		end = max(end, track[len(track)-1].at)
	}
	return end
}

// Set ends a group's track with a point. Later points are dropped.
func (r *Record) Set(group string, p Point) { r.replace(group, p.At, []point{r.pack(p)}) }

// replace replaces the end of a track, from a moment on.
func (r *Record) replace(group string, from Moment, end []point) {
	track := r.tracks[group]
	n := before(track, from)
	if end = slices.CompactFunc(end, point.same); n > 0 && len(end) > 0 && end[0].same(track[n-1]) {
		end = end[1:]
	}
	for n < len(track) && len(end) > 0 && track[n] == end[0] {
		n, from, end = n+1, end[0].at+1, end[1:]
	}
	if n == len(track) && len(end) == 0 {
		return
	}
	if r.tracks == nil {
		r.tracks, r.changed = map[string][]point{}, map[string]Moment{}
	}
	if r.tracks[group] = append(track[:n], end...); len(r.tracks[group]) == 0 {
		delete(r.tracks, group)
	}
	if earlier, ok := r.changed[group]; !ok || from < earlier {
		r.changed[group] = from
	}
}

// Merge takes the points of another source, in their order, wherever they are more trusted. The last one holds until a moment.
func (r *Record) Merge(group string, points []Point, until Moment) {
	if len(points) == 0 || points[0].At >= until {
		return
	}
	from, track := points[0].At, r.tracks[group]
	own := track[before(track, from+1):]
	mine, known := r.At(group, from)
	var out []point
	for at := from; at < until; {
		for len(points) > 1 && points[1].At <= at {
			points = points[1:]
		}
		best, other := points[0], mine
		if known && mine.Trust >= best.Trust {
			best, other = mine, best
		}
		if best.Trust == Off && other.Step == api.PhaseNoQuorum { // one knows that nobody led, and the other that it ran
			best = other
			best.Trust = NoQuorum
		}
		best.At, at = at, until
		out = append(out, r.pack(best))
		if len(points) > 1 {
			at = min(at, points[1].At)
		}
		if len(own) > 0 && own[0].at <= at {
			at, mine, known, own = own[0].at, r.unpack(own[0]), true, own[1:]
		}
	}
	mine.At = until // a gap if the group is not known here
	r.replace(group, from, slices.Concat(out, []point{r.pack(mine)}, own))
}

// Advance lets the outage that follows a moment begin at that moment, and reports whether there is one yet.
func (r *Record) Advance(group string, p Point) bool {
	track := r.tracks[group]
	n := before(track, p.At+1)
	if n == 0 || r.facts[track[n-1].fact].State != api.SpanOnline {
		return true
	}
	p.Generation = track[n-1].generation
	for n < len(track) && slices.Contains([]api.SpanState{api.SpanOnline, Starting}, r.facts[track[n].fact].State) {
		n++ // the report of the restart may overtake that of the failure
	}
	if n < len(track) && r.facts[track[n].fact].State == api.SpanOutage {
		r.Merge(group, []Point{p}, track[n].at)
	}
	return n < len(track)
}

// NobodyLed notes that no node has led since a moment. That explains the last gap of each track that has no later news of the log.
func (r *Record) NobodyLed(since Moment) {
	for group, track := range r.tracks {
		n := len(track)
		for n > 0 && r.facts[track[n-1].fact].Trust < Led {
			n--
		}
		if n == len(track) || track[n].at < since {
			continue
		}
		end := slices.Clone(track[n:])
		for i, p := range end {
			if f := r.facts[p.fact]; f.Trust == Unseen {
				if f.Trust = Off; f.Step == api.PhaseNoQuorum {
					f.Trust = NoQuorum
				}
				end[i].fact = r.number(f)
			}
		}
		r.replace(group, end[0].at, end)
	}
}

// Move moves the points from a moment on, after a jump of the clock. They must not reach the earlier ones. Changes does not report it.
func (r *Record) Move(from Moment, by time.Duration) {
	for _, track := range r.tracks {
		for i := before(track, from); i < len(track); i++ {
			track[i].at = track[i].at.Add(by)
		}
	}
}

// maxPoints bounds the memory while an application fails without end. It is enough for 140,000 outages.
const maxPoints = 1 << 20

// Expire forgets the time before a moment, and the older half of the longest tracks while there are too many points. Changes
// does not report it.
func (r *Record) Expire(until Moment) {
	old, total := r.facts, 0
	for group, track := range r.tracks {
		track = track[max(0, before(track, until+1)-1):]
		if r.tracks[group] = track; track[0].at < until && old[track[0].fact].State == Deleted && len(track) == 1 {
			delete(r.tracks, group)
		}
		total += len(track)
	}
	for total > maxPoints {
		longest := slices.MaxFunc(r.Groups(), func(a, b string) int { return cmp.Compare(len(r.tracks[a]), len(r.tracks[b])) })
		half := len(r.tracks[longest]) / 2
		r.tracks[longest], total = r.tracks[longest][half:], total-max(half, 1)
	}
	r.facts, r.numbers = nil, nil
	for group, track := range r.tracks {
		track = slices.Clone(track)
		for i := range track {
			track[i].fact = r.number(old[track[i].fact])
		}
		r.tracks[group] = track
	}
}

// Drop removes the points from one moment until another. Changes does not report it.
func (r *Record) Drop(from, until Moment) {
	for group, track := range r.tracks {
		if r.tracks[group] = slices.Delete(track, before(track, from), before(track, until)); len(r.tracks[group]) == 0 {
			delete(r.tracks, group)
		}
	}
}
