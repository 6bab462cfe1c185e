package state

// A Service says what the clients of an ONLINE instance get, as far as its monitors know. A group serves if one of its
// instances does, and its parents serve (health.Services).
//
// Safety. It only delays the start of other groups. No holder, generation or lease depends on it.
type Service string

const (
	ServiceServing    Service = "serving"    // each monitor has passed since the last start of its application
	ServiceStarting   Service = "starting"   // one has not passed yet
	ServiceRestarting Service = "restarting" // an application is being started again
	ServiceFailed     Service = "failed"     // an application has failed, and nothing restarts it here
	ServiceUnknown    Service = "unknown"    // a monitor cannot tell, or nothing watches the group
)

// Service returns the worst that is known of an ONLINE or UNMANAGED instance of the group.
func (g *Group) Service(i *Instance) Service {
	has := func(t Trouble) bool {
		for _, a := range i.Apps {
			if a.Trouble == t {
				return true
			}
		}
		return false
	}
	switch {
	case g.Suspended || i.State == Unmanaged:
		return ServiceUnknown
	case i.Restart != nil:
		return ServiceRestarting
	case i.Failed || has(TroubleFailed):
		return ServiceFailed
	case has(TroubleRestarting):
		return ServiceRestarting
	case i.Starting:
		return ServiceStarting
	case has(TroubleUnwatched):
		return ServiceUnknown
	}
	return ServiceServing
}

// Down reports whether clients are known to get no service.
func (s Service) Down() bool { return s != ServiceServing && s != ServiceUnknown }

func (s *State) anyInstance(is func(*Instance) bool) bool {
	for _, g := range s.Groups {
		for _, i := range g.Instances {
			if is(i) {
				return true
			}
		}
	}
	return false
}
