package rescue

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/stores"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/rebuild"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Files of the rescue system, in which ReaR uses /etc/rear as its settings directory.
const (
	recordName  = "holdfast.json"
	recordFile  = "/etc/rear/" + recordName
	sessionFile = "/etc/rear/session" // keeps state between ReaR's two calls
	newRoot     = "/mnt/local"
	mappingFile = "disk_mappings" // ReaR reads it from its working directory
)

// Variables that a user at the console can set before `rear recover`.
const (
	envDisk  = "HOLDFAST_DISK"     // the serial number of a new disk
	envImage = "HOLDFAST_IMAGE"    // the directory of an image, to restore without the cluster
	envCA    = "HOLDFAST_CA"       // the fingerprint of the cluster's CA, if it was replaced after the ISO was built
	envKey   = "HOLDFAST_IDENTITY" // the file with the private key of an encrypted image
	envAny   = "HOLDFAST_UNSIGNED" // yes: restore HOLDFAST_IMAGE although its signature is missing or not trusted
)

const (
	askPause    = 3 * time.Second
	stepLimit   = 10 * time.Minute // a cluster without a leader for this long needs an operator anyway
	fetchTries  = 20
	fetchPause  = 15 * time.Second
	quietErrors = 5 // consecutive failed requests before the console reports them
)

// A session is the rescue system's side of a rebuild.
type session struct {
	machine
	out    io.Writer
	env    func(string) string
	record rules.Record
	token  identity.Token // includes the secret that this system has generated
	pause  time.Duration
}

func openRescue(root string, out io.Writer) (*session, error) {
	r := &session{machine: machine{root}, out: out, env: os.Getenv, pause: askPause}
	data, err := os.ReadFile(r.path(recordFile))
	if err == nil {
		err = json.Unmarshal(data, &r.record)
	}
	if err != nil {
		return nil, fmt.Errorf("this is not a rescue system that Holdfast has made: %w", err)
	}
	if r.record.Version > rules.RecordVersion || len(r.record.Left) == 0 {
		return nil, errors.New("the record of this rescue system is damaged, or of another version of Holdfast: make the rescue ISO again")
	}
	c := &r.record.Cluster
	r.token = identity.Token{ClusterName: c.Name, ClusterUUID: c.ID, Addresses: c.Members, Node: r.record.Node}
	ca := c.CA
	if own := strings.ToLower(strings.TrimSpace(r.env(envCA))); own != "" {
		ca = own
	}
	return r, r.trust(ca)
}

func (r *session) trust(ca string) error {
	b, err := hex.DecodeString(ca)
	if err != nil || len(b) != len(r.token.CAFingerprint) {
		return fmt.Errorf("%q is not the fingerprint of a CA", ca)
	}
	copy(r.token.CAFingerprint[:], b)
	return nil
}

func (r *session) say(format string, args ...any) { fmt.Fprintf(r.out, format+"\n", args...) }

// disk chooses the disks, gets the rebuild admitted, checks the disks again, and passes them to ReaR. Nothing is
// written until it succeeds.
func (r *session) disk(ctx context.Context) error {
	layout, err := os.ReadFile(r.path(layoutFile))
	if err != nil {
		return err
	}
	disks := rules.Layout(string(layout))
	named := r.env(envDisk)
	targets, err := r.choose(ctx, disks, named)
	if err != nil && !(errors.Is(err, rules.ErrGone) && r.env(envImage) == "") {
		return err
	}
	if r.env(envImage) != "" { // the user at the console decides, because there is no cluster to ask
		if err := r.fromDirectory(ctx, r.env(envImage), archive.Verify); err != nil {
			return err
		}
		return r.configureReaR(ctx, targets)
	}
	rand.Read(r.token.Secret[:])
	a, err := r.askAdmission(ctx, targets, err)
	if err != nil {
		return err
	}
	if a.Disk != "" {
		named = a.Disk
	}
	if targets, err = r.choose(ctx, disks, named); err == nil {
		err = r.configureReaR(ctx, targets)
	}
	if err == nil {
		err = durable.Write(r.path(sessionFile), []byte(r.token.Text()), 0o600)
	}
	if err != nil {
		_, _ = r.step(ctx, state.RebuildFailed, err.Error()) // the console shows the reason
		return err
	}
	if _, err = r.step(ctx, state.RebuildRestoring, ""); err != nil {
		return err
	}
	err = r.fetch(ctx, "Checking the image. The disks are not changed yet.", func(sent *archive.Reading) error {
		return archive.Examine(ctx, sent, r.restoring())
	})
	if err != nil {
		_, _ = r.step(ctx, state.RebuildFailed, err.Error()) // the console shows the reason
	}
	return err
}

func (r *session) choose(ctx context.Context, layout []string, named string) ([]rules.Target, error) {
	now, err := r.disks(ctx)
	if err != nil {
		return nil, err
	}
	return r.record.Choose(layout, now, named)
}

func (r *session) configureReaR(ctx context.Context, targets []rules.Target) error {
	if err := r.protect(ctx, targets); err != nil {
		return err
	}
	for _, t := range targets {
		r.say("The disk %s of the old system is made anew on %s.", t.Was, t.Now)
	}
	return os.WriteFile(mappingFile, []byte(rules.Mappings(targets)), 0o600)
}

// askAdmission shows the code, and polls the cluster until an administrator has typed it.
func (r *session) askAdmission(ctx context.Context, targets []rules.Target, gone error) (rules.Answer, error) {
	command := "clmgr rebuild node " + r.record.Node + " CODE=" + rules.FormatCode(rules.Code(rules.KeyOf(r.token.Secret[:])))
	if gone != nil {
		r.say("\n%v", gone)
		command += " DISK=SERIAL_NUMBER"
	}
	for _, t := range targets {
		r.say("\nThe system of node %s will be restored to %s. Everything on that disk will be overwritten.", r.record.Node, t.Now)
	}
	r.say("Nothing was changed yet. To go on, type this on a node of the cluster %s:\n\n    %s\n", r.record.Cluster.Name, command)
	for failed := 0; ; {
		a, err := r.callMember(ctx, rules.Question{})
		switch {
		case err == nil && a.Step == state.RebuildAdmitted:
			r.say("Admitted. The image is %s.", a.Image)
			return a, nil
		case err == nil && a.Step != "":
			return a, fmt.Errorf("the rebuild is %s already: type rear recover, to begin again", a.Step)
		case err == nil:
			failed = 0
		default:
			if failed++; failed%quietErrors == 0 {
				r.say("No answer from the cluster yet: %v", err)
			}
		}
		if err := r.wait(ctx, r.pause); err != nil {
			return rules.Answer{}, err
		}
	}
}

func (r *session) wait(ctx context.Context, d time.Duration) error {
	if sleep.For(ctx, d) != nil {
		return errors.New("the rebuild was interrupted")
	}
	return nil
}

// callMember sends one request to the cluster.
func (r *session) callMember(ctx context.Context, q rules.Question) (rules.Answer, error) {
	q.Node, q.Rescue = r.record.Node, rules.KeyOf(r.token.Secret[:])
	body, err := json.Marshal(q)
	if err != nil {
		return rules.Answer{}, err
	}
	reply, err := peer.AskToJoin(ctx, &r.token, body, nil)
	if err != nil {
		return rules.Answer{}, err
	}
	var a rules.Answer
	if err := json.Unmarshal(reply, &a); err != nil {
		return rules.Answer{}, errors.New("the cluster's answer cannot be read: the ISO and the cluster have different versions of Holdfast")
	}
	if a.Error != "" {
		return a, refusal(a.Error)
	}
	if len(a.Members) > 0 {
		r.token.Addresses = a.Members
	}
	return a, nil
}

// A refusal comes from the cluster itself, so asking again would not change it.
type refusal string

func (r refusal) Error() string { return string(r) }

// step records a step in the cluster's log.
func (r *session) step(ctx context.Context, step state.RebuildStep, sentence string) (rules.Answer, error) {
	return r.askUntilAnswered(ctx, rules.Question{Secret: r.token.Secret[:], Step: step, Sentence: sentence})
}

// askUntilAnswered retries across leader changes, for at most stepLimit.
func (r *session) askUntilAnswered(ctx context.Context, q rules.Question) (rules.Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	for {
		a, err := r.callMember(ctx, q)
		var no refusal
		if err == nil || errors.As(err, &no) {
			return a, err
		}
		if r.wait(ctx, r.pause) != nil {
			return a, fmt.Errorf("the cluster does not answer: %w", err)
		}
	}
}

// restore restores the files below ReaR's new root.
func (r *session) restore(ctx context.Context) error {
	if dir := r.env(envImage); dir != "" {
		if err := r.fromDirectory(ctx, dir, archive.Restore); err != nil {
			return err
		}
		r.say("The files are restored. After the reboot, let node %s join: clmgr add token %s on another node, then clmgr join cluster here.", r.record.Node, r.record.Node)
		return r.leave("")
	}
	text, err := os.ReadFile(r.path(sessionFile))
	if err != nil {
		return fmt.Errorf("the cluster has not admitted this rebuild: %w", err)
	}
	t, err := identity.ParseToken(string(text))
	if err != nil {
		return err
	}
	r.token = *t
	err = r.fetch(ctx, "Restoring the files.", func(sent *archive.Reading) error {
		out, err := archive.Extract(ctx, sent.Image, sent.List, sent.Packed, r.restoring())
		if r.warn(out); err == nil {
			r.say("%d files and directories of image %s are restored.", out.Entries, sent.Image)
		}
		return err
	})
	if err != nil {
		_, _ = r.step(ctx, state.RebuildFailed, err.Error()) // the console shows the reason
		return err
	}
	a, err := r.askUntilAnswered(ctx, rules.Question{}) // to get the CA that currently signs
	if err == nil && a.CA != "" {
		err = r.trust(a.CA)
	}
	if err == nil {
		err = r.leave(r.token.Text())
	}
	if err == nil {
		_, err = r.step(ctx, state.RebuildRestored, "")
	}
	if err != nil {
		return err
	}
	r.say("The files are restored. After the reboot, node %s joins the cluster by itself.", r.record.Node)
	return nil
}

func (r *session) restoring() catalog.Restoring {
	return catalog.Restoring{To: r.path(newRoot), Overwrite: true, Identity: r.env(envKey)}
}

func (r *session) warn(out catalog.Restored) {
	for _, w := range out.Warnings {
		r.say("Warning: %s.", w)
	}
}

// permanent reports whether a retry would fail in the same way.
func permanent(err error) bool {
	return slices.ContainsFunc([]error{archive.ErrKey, seal.ErrUntrusted, archive.ErrOpaque, archive.ErrMarked}, func(kind error) bool {
		return errors.Is(err, kind)
	})
}

// withKeyAdvice adds advice on how to give the key to a rescue system.
func withKeyAdvice(err error) error {
	if errors.Is(err, archive.ErrKey) {
		return fmt.Errorf("%w. Here, copy the key to this system and type: export %s=/path/to/key", err, envKey)
	}
	return err
}

// fetch gets the image from a member and passes it to use. If that fails midway, it starts again with the next member.
func (r *session) fetch(ctx context.Context, what string, use func(*archive.Reading) error) error {
	body, err := json.Marshal(rules.Question{Node: r.record.Node, Rescue: rules.KeyOf(r.token.Secret[:]), Secret: r.token.Secret[:]})
	if err != nil {
		return err
	}
	for try := 1; ; try++ {
		err := func() error {
			in, err := peer.OpenImage(ctx, &r.token, body, nil)
			if err != nil {
				return err
			}
			defer in.Close()
			r.say("%s", what)
			sent, err := stores.Receive(in)
			if err != nil {
				return err
			}
			return use(sent)
		}()
		if err == nil {
			return nil
		}
		if try == fetchTries || permanent(err) {
			return fmt.Errorf("the image was not restored: %w", withKeyAdvice(err))
		}
		r.say("The image did not come completely, trying again: %v", err)
		if err := r.wait(ctx, r.pause*fetchPause/askPause); err != nil {
			return err
		}
	}
}

// fromDirectory checks or restores an image in a local directory.
func (r *session) fromDirectory(ctx context.Context, dir string,
	do func(context.Context, archive.Readable, catalog.Ref, catalog.Restoring) (catalog.Restored, error)) error {
	dir = filepath.Clean(dir)
	store := filepath.Dir(filepath.Dir(filepath.Dir(dir)))
	name, err := filepath.Rel(store, dir)
	if err != nil {
		return err
	}
	ref, err := catalog.ParseRef(name)
	if err != nil {
		return fmt.Errorf("%s=%s is not the directory of an image, such as /mnt/system/node3/17", envImage, dir)
	}
	s, err := archive.Open(ctx, store, "")
	if err != nil {
		return err
	}
	defer s.Close()
	o := r.restoring()
	o.Trust = seal.Trust{Signers: []string{r.record.Cluster.CA, r.token.CAFingerprint.String()}, Required: true, Anyway: r.env(envAny) == "yes"}
	if i, err := s.Image(ref); err == nil && i.Encrypted {
		if _, err := archive.ReadIdentity(o.Identity); err != nil { // archive.Verify needs no key
			return withKeyAdvice(err)
		}
	}
	out, err := do(ctx, s, ref, o)
	if r.warn(out); errors.Is(err, seal.ErrUntrusted) {
		return fmt.Errorf("%w. Here, that is: export %s=yes. If the cluster's CA was replaced, set %s to its fingerprint instead", err, envAny, envCA)
	}
	return withKeyAdvice(err)
}

// leave creates the directories that images do not contain. The node starts without its old identity, and with a token
// if there is one.
func (r *session) leave(token string) error {
	for i, dir := range r.record.Left {
		at := r.path(newRoot, dir)
		if i == 0 { // the daemon's state: an old copy would hold long-outdated votes
			if err := os.RemoveAll(at); err != nil {
				return err
			}
		}
		if err := os.MkdirAll(at, 0o700); err != nil {
			return err
		}
	}
	if token == "" {
		return nil
	}
	return durable.Write(r.path(newRoot, r.record.Left[0], rules.TokenFile), []byte(token+"\n"), 0o600)
}
