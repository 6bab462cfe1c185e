package footprint

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/fileattr"
	"github.com/holdfast-ha/holdfast/pkg/util/certs"
)

// Each node may have a key and a certificate of its own. But they must fit each other and be valid, as on the holder.

// keys is what a file in PEM form holds. Only its names leave the node.
type keys struct {
	// certified and private are the public halves of its first certificate and its first private key.
	certified, private string
	begins, expires    time.Time
	names              []string
	// issued means that an authority has signed the certificate, chained that an intermediate one follows, and alone that none does.
	issued, chained, alone bool
	// revokes means that it is a revocation list, to which the dates then belong.
	revokes bool
}

func selfSigned(c *x509.Certificate) bool { return bytes.Equal(c.RawIssuer, c.RawSubject) }

// keysIn ignores what it cannot parse, such as an encrypted key.
func keysIn(text []byte) (k keys, isPEM bool) {
	public := func(key crypto.PublicKey) string {
		der, _ := x509.MarshalPKIXPublicKey(key) // a key of an unknown kind is not compared
		return string(der)
	}
	var chain []*x509.Certificate
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if isPEM = true; block.Type == "CERTIFICATE" && len(chain) < 2 {
			if c, err := x509.ParseCertificate(block.Bytes); err == nil {
				chain = append(chain, c)
				k.certified, k.begins, k.expires = public(chain[0].PublicKey), chain[0].NotBefore, certs.Until(chain)
			}
		} else if block.Type == "X509 CRL" && k.expires.IsZero() {
			var list pkix.CertificateList //nolint:staticcheck // its successor refuses version 1, which openssl ca writes by default
			if _, err := asn1.Unmarshal(block.Bytes, &list); err == nil && !list.TBSCertList.NextUpdate.IsZero() {
				k.revokes, k.begins, k.expires = true, list.TBSCertList.ThisUpdate, list.TBSCertList.NextUpdate
			}
		} else if signer := privateKey(block); signer != nil && k.private == "" {
			k.private = public(signer.Public())
		}
	}
	if len(chain) > 0 {
		k.revokes = false
		k.names, k.issued, k.alone = certs.Names(chain[0]), !selfSigned(chain[0]), len(chain) == 1
		k.chained = !k.alone && bytes.Equal(chain[1].RawSubject, chain[0].RawIssuer) && !selfSigned(chain[1])
	}
	return k, isPEM
}

func privateKey(block *pem.Block) crypto.Signer {
	switch block.Type {
	case "RSA PRIVATE KEY":
		if key, err := x509.ParsePKCS1PrivateKey(block.Bytes); err == nil {
			return key
		}
	case "EC PRIVATE KEY":
		if key, err := x509.ParseECPrivateKey(block.Bytes); err == nil {
			return key
		}
	case "PRIVATE KEY":
		key, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
		signer, _ := key.(crypto.Signer)
		return signer
	}
	return nil
}

// pairKeys notes the key of each certificate, and how well each key is protected.
func (d *describer) pairKeys(g drift.Group) {
	var paths []string
	for _, path := range slices.Sorted(maps.Keys(d.files)) {
		if d.files[path].Form == formPEM {
			paths = append(paths, path)
		}
	}
	if len(paths) == 0 {
		return
	}
	keyFiles, inUse := map[string]string{}, d.inUse(g)
	for _, path := range slices.Backward(paths) {
		keyFiles[d.content(d.at(path)).private] = path
	}
	for _, path := range paths {
		f, own := d.files[path], d.content(d.at(path)).keys
		if own.private != "" {
			f.Hidden = uint8(^d.at(path).mode & 0o066)
		}
		if key := keyFiles[own.certified]; key != "" && own.certified != "" {
			f.Key, f.Valid, f.Shown = key, d.now.Before(own.expires), !f.Optional && inUse(path)
			if own.private == own.certified {
				f.Key = path
			}
		}
		if own.revokes {
			f.Shown = !f.Optional && inUse(path)
		}
		if f.Shown && own.issued { // a package signs one itself, for whatever name the host had then
			f.Names, f.Chained = strings.Join(slices.DeleteFunc(slices.Clone(own.names), d.ofNode), " "), own.chained
		}
		d.files[path] = f
	}
}

// ofNode reports whether a certificate's name stands for a machine rather than the service.
func (l *Look) ofNode(name string) bool {
	return !strings.Contains(name, ".") || strings.HasPrefix(name, "localhost.") || name == "127.0.0.1" ||
		slices.ContainsFunc(slices.Concat(l.site.Own, l.site.Others), func(member string) bool {
			short, _, _ := strings.Cut(strings.ToLower(member), ".")
			return name == member || strings.Trim(short, "0123456789") != "" && strings.Contains(name, short)
		})
}

// lacks returns a name of the holder's certificate for which this one is not valid. Names that differ only in their
// numbers, such as lb1 and lb2, are each node's own.
func (k keys) lacks(names string) string {
	unnumbered := func(name string) string {
		return strings.Join(strings.FieldsFunc(name, func(r rune) bool { return r >= '0' && r <= '9' }), "#")
	}
	wanted := strings.Fields(names)
	for _, name := range wanted {
		twin := func(own string) bool { return !slices.Contains(wanted, own) && unnumbered(own) == unnumbered(name) }
		if k.certified != "" && !certs.Covers(k.names, name) && !slices.ContainsFunc(k.names, twin) {
			return name
		}
	}
	return ""
}

// inUse returns a test for whether the configuration in force names a file or its directory, or else a start has read it.
// An old file may lie beside the others, and a site that is not enabled may still name one.
func (d *describer) inUse(g drift.Group) func(path string) bool {
	named, loose := map[string]bool{}, []words{}
	for path, f := range d.files {
		if f.Role == drift.Config && f.Form == formText && !f.Optional && inForce(path) {
			c := d.content(d.at(path))
			loose = append(loose, c.words)
			for _, name := range c.mentions {
				named[name] = true
			}
		}
	}
	for i := range g.Applications {
		for _, path := range slices.Concat(g.Applications[i].Read, g.Applications[i].Running.Arguments, g.Named) {
			named[path] = true
		}
	}
	return func(path string) bool {
		return named[path] || d.inListed[path] || slices.ContainsFunc(loose, func(w words) bool { return w.has(filepath.Base(path)) })
	}
}

// Expiring looks at this node's own version of the certificates that a group shows to its clients, and of its revocation lists.
func (l *Look) Expiring(d *drift.Description) (list []drift.Expiry) {
	for _, f := range d.Files {
		if !f.Shown || !filepath.IsAbs(f.Path) || !l.at(f.Path).is(unix.S_IFREG) {
			continue
		}
		k := l.content(l.at(f.Path)).keys
		past := l.now.After(k.expires)
		// A list with a short life is fetched by a job, which may do so at the last moment.
		watched := k.certified != "" || k.revokes && (past || k.expires.Sub(k.begins) >= 28*24*time.Hour)
		if watched && certs.Due(k.begins, k.expires, l.now) {
			list = append(list, drift.Expiry{Path: f.Path, At: k.expires, Past: past, List: k.revokes})
		}
	}
	return list
}

// keys finds a key or a certificate that is there, but that a server would refuse or its clients would.
func (c *comparison) keys(want drift.File) drift.Difference {
	d, e := drift.Difference{Subject: want.Path, Weight: weigh(want)}, c.at(want.Path)
	if want.Form != formPEM || c.describe(want.Path, drift.Input).Form != formPEM {
		return d
	}
	switch own := c.content(e).keys; {
	case uint8(e.mode&0o066)&want.Hidden != 0:
		d.Aspect, d.Fault = "mode", fmt.Sprintf("is a private key with the mode %04o, which is wider than on %s", e.mode&0o777, c.holder)
		d.OpenHere, d.Copies = true, c.closable(want, e) && fileattr.ListAt(c.m.Root+e.real) == nil // a list sets bits of the mode
	case want.Key != "" && (own.private == "" || own.private != own.certified) && c.describe(want.Key, drift.Input).Form == formPEM &&
		c.content(c.at(want.Key)).private != own.certified:
		d.Aspect, d.Fault = "key", "does not fit the key "+want.Key
	case want.Valid && c.now.After(own.expires):
		d.Aspect, d.Fault = "date", "has expired, unlike the one on "+c.holder
	case own.lacks(want.Names) != "":
		d.Aspect, d.Fault = "names", "is not valid for "+own.lacks(want.Names)+", unlike the one on "+c.holder
	case want.Chained && own.issued && own.alone:
		d.Aspect, d.Fault = "chain", "lacks the certificate of its issuer, unlike the one on "+c.holder
	}
	return d
}
