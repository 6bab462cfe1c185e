package availability

import (
	"errors"
	"maps"
	"math"
	"slices"
)

// An Excerpt is a group's track from a moment on, as it is stored and sent.
type Excerpt struct {
	Group string `json:"group"`
	From  Moment `json:"from"`
	Facts []Fact `json:"facts"`
	// Points has the time, the place in Facts and the generation of each point.
	Points [][3]int64 `json:"points"`
}

// Excerpt returns what is in force from one moment until another.
func (r *Record) Excerpt(group string, from, until Moment) Excerpt {
	track := r.tracks[group]
	track = track[:before(track, until)]
	track = track[max(0, before(track, from+1)-1):]
	x, places := Excerpt{Group: group, From: from, Points: make([][3]int64, 0, len(track))}, map[uint32]int{}
	for _, p := range track {
		place, known := places[p.fact]
		if !known {
			place = len(x.Facts)
			x.Facts, places[p.fact] = append(x.Facts, r.facts[p.fact]), place
		}
		x.Points = append(x.Points, [3]int64{int64(max(p.at, from)), int64(place), int64(p.generation)})
	}
	return x
}

// Forever is later than any point.
const Forever Moment = math.MaxInt64 / 2

// Excerpts returns all tracks from a moment on. They end before until if they would have more than the most points.
func (r *Record) Excerpts(from, until Moment, most int) (list []Excerpt, end Moment) {
	count := func() (n int) {
		for _, track := range r.tracks {
			n += before(track, until) - before(track, from)
		}
		return n
	}
	for until-from > 1 && count() > most {
		until = from + (until-from)/2
	}
	for _, group := range r.Groups() {
		list = append(list, r.Excerpt(group, from, until))
	}
	return list, until
}

// Changes returns the ends of the tracks that have changed since its last call.
func (r *Record) Changes() (list []Excerpt) {
	for _, group := range slices.Sorted(maps.Keys(r.changed)) {
		list = append(list, r.Excerpt(group, r.changed[group], Forever))
	}
	clear(r.changed)
	return list
}

// Unpack returns the points of an excerpt, or an error if it is damaged.
func (x *Excerpt) Unpack() ([]Point, error) {
	out, earliest := make([]Point, 0, len(x.Points)), max(x.From, 0)
	for _, p := range x.Points {
		at := Moment(p[0])
		if at < earliest || at >= Forever || p[1] < 0 || p[1] >= int64(len(x.Facts)) {
			return nil, errors.New("the points of group " + x.Group + " are out of order, or lack their facts")
		}
		out, earliest = append(out, Point{at, uint32(p[2]), x.Facts[p[1]]}), at+1 //nolint:gosec // only the low bits count
	}
	return out, nil
}

// Restore repeats a change that Changes has returned.
func (r *Record) Restore(x *Excerpt) error {
	points, err := x.Unpack()
	if err != nil {
		return err
	}
	end := make([]point, len(points))
	for i := range points {
		end[i] = r.pack(points[i])
	}
	r.replace(x.Group, x.From, end)
	delete(r.changed, x.Group)
	return nil
}
