package backup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/timezone"
)

// A Job defines a backup that the cluster runs regularly. It backs up Files or VolumeGroups, or runs the site's own
// Command; if none of these is set, it backs up whole nodes. It runs on each of its nodes, or on the node that holds
// the ResourceGroup.
type Job struct {
	Name  string `json:"name"`
	Store string `json:"store,omitempty"` // may be empty if there is only one store
	At    string `json:"at,omitempty"`    // see Schedule; if empty, the job is only started manually
	Keep  int    `json:"keep,omitempty"`  // good images to keep; default DefaultKeep
	// Copies is how many nodes get each image, in a store of nodes; default 1.
	Copies int `json:"copies,omitempty"`
	// Scratch is where mksysb and savevg write if the store is not mounted on their machine.
	Scratch string `json:"scratch,omitempty"`

	Files   []string `json:"files,omitempty"`   // absolute paths, or patterns for them
	Exclude []string `json:"exclude,omitempty"` // patterns: those with a slash are paths, others are names in any directory
	Command string   `json:"command,omitempty"` // the path of a program
	// VolumeGroups are each backed up on the node that holds them.
	VolumeGroups []string `json:"volume_groups,omitempty"`
	// Hosts are machines outside the cluster, by their ssh names. The nodes back up either their Files or the whole
	// host.
	Hosts []string `json:"hosts,omitempty"`

	Nodes         []string `json:"nodes,omitempty"` // empty means all
	ResourceGroup string   `json:"resource_group,omitempty"`

	Before    string        `json:"before,omitempty"` // path of a program to run before the backup
	After     string        `json:"after,omitempty"`  // likewise afterwards, whatever the outcome
	Compress  string        `json:"compress,omitempty"`
	Bandwidth int           `json:"bandwidth,omitempty"` // maximum read rate in MiB/s; 0 means no limit
	Parallel  int           `json:"parallel,omitempty"`  // concurrent nodes; default DefaultParallel
	Retry     *int          `json:"retry,omitempty"`     // retries after a failure; default DefaultRetry
	Timeout   time.Duration `json:"timeout,omitempty"`   // per attempt; default DefaultTimeout
	MaxAge    time.Duration `json:"max_age,omitempty"`   // of the newest good image; default: see Schedule.Limit

	Encrypt  []string `json:"encrypt,omitempty"`   // age recipients; if empty, images are not encrypted
	TimeZone string   `json:"time_zone,omitempty"` // zone of At; default UTC
	Guard    Guard    `json:"guard,omitempty"`     // default GuardAll
}

// Defaults and limits of jobs.
const (
	DefaultKeep     = 5
	DefaultParallel = 2
	DefaultRetry    = 1
	DefaultTimeout  = 6 * time.Hour
	DefaultCompress = "zstd"

	maxKeep      = 10000
	maxParallel  = 32
	maxRetry     = 10
	maxTimeout   = 7 * 24 * time.Hour
	maxAge       = 400 * 24 * time.Hour
	maxBandwidth = 1 << 20
	maxPaths     = 256
)

// Compressions are the values of Job.Compress.
var Compressions = []string{"none", "gzip", "bzip2", "zstd"}

// Whole reports whether the job backs up whole nodes.
func (j *Job) Whole() bool { return len(j.Files) == 0 && len(j.VolumeGroups) == 0 && j.Command == "" }

// Kept returns the number of good images to keep for each subject.
func (j *Job) Kept() int { return cmp.Or(j.Keep, DefaultKeep) }

// Compression returns the compression used for images.
func (j *Job) Compression() string { return cmp.Or(j.Compress, DefaultCompress) }

// Rules returns the settings that govern the job's runs.
func (j *Job) Rules() Rules {
	r := Rules{Parallel: cmp.Or(j.Parallel, DefaultParallel), Retry: DefaultRetry, Timeout: cmp.Or(j.Timeout, DefaultTimeout)}
	if j.Retry != nil {
		r.Retry = *j.Retry
	}
	return r
}

// Schedule returns the job's schedule. A job with an invalid schedule never runs.
func (j *Job) Schedule() Schedule {
	s, err := ParseSchedule(j.At)
	if err != nil {
		return Schedule{}
	}
	return s.In(timezone.Of(j.TimeZone))
}

// When returns the schedule and its zone for display.
func (j *Job) When() string { return strings.TrimSpace(j.At + " " + j.TimeZone) }

// Clone returns a deep copy.
func (j Job) Clone() Job {
	j.Files, j.Exclude, j.Nodes, j.VolumeGroups = slices.Clone(j.Files), slices.Clone(j.Exclude), slices.Clone(j.Nodes), slices.Clone(j.VolumeGroups)
	j.Hosts, j.Encrypt = slices.Clone(j.Hosts), slices.Clone(j.Encrypt)
	if j.Retry != nil {
		n := *j.Retry
		j.Retry = &n
	}
	return j
}

// Check validates the job in isolation and calls add for each problem, with the key, the expected value and the error.
// The caller must check program paths and the names of other objects. store is the job's store, or nil. held reports
// whether a volume group belongs to a resource group.
func (j *Job) Check(store *Store, add func(key, want, format string, args ...any), held func(volumeGroup string) bool) {
	schedule, err := ParseSchedule(j.At)
	if err != nil {
		add("at", "", "%v", err)
	}
	if _, err := timezone.Load(j.TimeZone); err != nil {
		add("time_zone", "", "%v", err)
	}
	within := func(key string, n, least, most int) {
		if n != 0 && (n < least || n > most) {
			add(key, fmt.Sprintf("a number from %d to %d", least, most), "%d is not allowed", n)
		}
	}
	within("keep", j.Keep, 1, maxKeep)
	within("parallel", j.Parallel, 1, maxParallel)
	within("bandwidth", j.Bandwidth, 1, maxBandwidth)
	if j.Retry != nil {
		within("retry", *j.Retry, 0, maxRetry)
	}
	if j.Timeout < 0 || j.Timeout > maxTimeout {
		add("timeout", "a time of at most 7d", "the time %v is not allowed", j.Timeout)
	}
	if first := schedule.Next(someDay); j.MaxAge < 0 || j.MaxAge > maxAge {
		add("max_age", "a time of at most 400d", "the time %v is not allowed", j.MaxAge)
	} else if !first.IsZero() && j.MaxAge > 0 && j.MaxAge <= schedule.Next(first).Sub(first) {
		add("max_age", "more than the time between two runs", "with max_age %v the backup would be overdue before its next run", j.MaxAge)
	}
	if j.Compress != "" && !slices.Contains(Compressions, j.Compress) {
		add("compress", "one of "+strings.Join(Compressions, ", "), "unknown value %q", j.Compress)
	}
	if j.Command == "" && j.Store == "" && store == nil {
		add("store", "name one of the stores, or define one first", "the job has no store for its images")
	}
	within("copies", j.Copies, 1, maxParallel)
	if store != nil && j.Copies > 1 && j.Copies > j.keepers(store) {
		add("copies", "fewer copies, or a store with more nodes", "the store %s has not enough nodes for %d copies; "+
			"a node does not keep its own image", store.Name, j.Copies)
	}
	if j.Scratch != "" && !absolute(j.Scratch) {
		add("scratch", "an absolute path, for example /scratch", "the path %q is not possible", j.Scratch)
	}
	if j.Guard != "" && !slices.Contains(Guards, string(j.Guard)) {
		add("guard", "one of "+strings.Join(Guards, ", "), "unknown value %q", j.Guard)
	}
	for i, r := range j.Encrypt {
		if err := CheckRecipient(r); err != nil {
			add(fmt.Sprintf("encrypt[%d]", i), "", "%v", err)
		}
	}
	j.checkSource(add)
	distinct("nodes", j.Nodes, add)
	distinct("volume_groups", j.VolumeGroups, add)
	distinct("hosts", j.Hosts, add)
	for i, h := range j.Hosts {
		if h != "" && (strings.ContainsAny(h[:1], "-.@") || strings.Trim(h, hostLetters) != "" || len(h) > 200) {
			add(fmt.Sprintf("hosts[%d]", i), "a name as in ssh HOST, for example db9 or backup@db9", "%q is not the name of a machine", h)
		}
	}
	for i, name := range j.VolumeGroups {
		if !held(name) {
			add(fmt.Sprintf("volume_groups[%d]", i), "add it to a resource group, or use files", "volume group %s belongs to no resource group, so no node has it", name)
		}
	}
}

// keepers returns how many of the store's nodes can keep each of the job's images.
func (j *Job) keepers(s *Store) int {
	ofNodes := len(j.VolumeGroups) == 0 && len(j.Hosts) == 0 && j.ResourceGroup == ""
	keeps := func(node string) bool { return slices.Contains(s.Nodes, node) }
	if ofNodes && (len(j.Nodes) == 0 || slices.ContainsFunc(j.Nodes, keeps)) {
		return len(s.Nodes) - 1
	}
	return len(s.Nodes)
}

const hostLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_@"

func distinct(key string, list []string, add func(key, want, format string, args ...any)) {
	for i, name := range list {
		switch {
		case name == "":
			add(fmt.Sprintf("%s[%d]", key, i), "a name", "the entry is empty")
		case slices.Contains(list[:i], name):
			add(fmt.Sprintf("%s[%d]", key, i), "name each once", "%s is listed twice", name)
		}
	}
}

// Only reports whether the job is limited to this one object. Without the object, the job would cover everything.
func (j *Job) Only(class, name string) bool {
	list := map[string][]string{"node": j.Nodes, "volume_group": j.VolumeGroups, "resource_group": {j.ResourceGroup}}[class]
	return len(list) == 1 && list[0] == name
}

func (j *Job) checkSource(add func(key, want, format string, args ...any)) {
	if len(j.Files) > maxPaths || len(j.Exclude) > maxPaths {
		add("files", fmt.Sprintf("at most %d", maxPaths), "there are too many paths")
	}
	for i, f := range j.Files {
		if !strings.HasPrefix(f, "/") || strings.Contains(f+"/", "/./") || strings.Contains(f+"/", "/../") || strings.Contains(f, "//") {
			add(fmt.Sprintf("files[%d]", i), "an absolute path, for example /etc", "the path %q is not possible", f)
		}
		if slices.Contains(j.Files[:i], f) {
			add(fmt.Sprintf("files[%d]", i), "name each once", "%s is listed twice", f)
		}
	}
	for _, e := range j.Exclude {
		if strings.HasPrefix(e, "-") || strings.TrimSpace(e) == "" {
			add("exclude", "a path, or a name such as *.tmp", "%q is not a pattern", e)
		}
	}
	if j.Command != "" {
		for _, f := range []struct {
			key string
			set bool
		}{{"files", len(j.Files) > 0}, {"exclude", len(j.Exclude) > 0}, {"store", j.Store != ""}, {"compress", j.Compress != ""},
			{"keep", j.Keep != 0}, {"copies", j.Copies != 0}, {"scratch", j.Scratch != ""}, {"bandwidth", j.Bandwidth != 0},
			{"encrypt", len(j.Encrypt) > 0}, {"guard", j.Guard != ""}} {
			if f.set {
				add(f.key, "leave it out", "a job with a command has no %s, because the command itself stores the backup", f.key)
			}
		}
	}
	if len(j.Hosts) > 0 && (j.Command != "" || len(j.VolumeGroups) > 0 || j.ResourceGroup != "") {
		add("hosts", "leave out hosts, or use a second job", "machines outside the cluster have only files: no command, volume groups or resource group")
	}
	if len(j.VolumeGroups) > 0 {
		for _, f := range []struct {
			key string
			set bool
		}{{"files", len(j.Files) > 0}, {"command", j.Command != ""}, {"nodes", len(j.Nodes) > 0}, {"resource_group", j.ResourceGroup != ""}} {
			if f.set {
				add(f.key, "leave it out, or use a second job", "a job with volume groups has no %s: it backs up all mounted files of each, on the node that has it", f.key)
			}
		}
	}
	if j.ResourceGroup != "" && len(j.Nodes) > 0 {
		add("nodes", "leave out nodes or resource_group", "the job runs on the node that has the group %s, so it has no nodes of its own", j.ResourceGroup)
	}
	if j.ResourceGroup != "" && j.Whole() {
		add("resource_group", "name its files or a command", "a backup of whole nodes does not depend on the group %s", j.ResourceGroup)
	}
}
