package footprint

import (
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Each node may have a key and a certificate of its own. But they must fit each other and be valid, as on the holder.

// keys is what a file in PEM form holds. It never leaves the node.
type keys struct {
	// certified and private are the public halves of its first certificate and its first private key.
	certified, private string
	expires            time.Time
}

// keysIn ignores what it cannot parse, such as an encrypted key.
func keysIn(text []byte) (k keys, isPEM bool) {
	public := func(key crypto.PublicKey) string {
		der, _ := x509.MarshalPKIXPublicKey(key) // a key of an unknown kind is not compared
		return string(der)
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if isPEM = true; block.Type == "CERTIFICATE" && k.certified == "" {
			if c, err := x509.ParseCertificate(block.Bytes); err == nil {
				k.certified, k.expires = public(c.PublicKey), c.NotAfter
			}
		} else if signer := privateKey(block); signer != nil && k.private == "" {
			k.private = public(signer.Public())
		}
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
func (d *describer) pairKeys() {
	var paths []string
	for _, path := range slices.Sorted(maps.Keys(d.files)) {
		if d.files[path].Form == formPEM {
			paths = append(paths, path)
		}
	}
	for _, path := range paths {
		f, own := d.files[path], d.content(d.at(path)).keys
		if own.private != "" {
			f.Hidden = uint8(^d.at(path).mode & 0o066)
		}
		if i := slices.IndexFunc(paths, func(key string) bool { return d.content(d.at(key)).private == own.certified }); i >= 0 && own.certified != "" {
			f.Key, f.Valid = paths[i], d.now.Before(own.expires)
		}
		d.files[path] = f
	}
}

// keys finds a key or a certificate that is there, but that a server would refuse or its clients would.
func (c *comparison) keys(want File) Difference {
	d, e := Difference{Subject: want.Path, Weight: weigh(want)}, c.at(want.Path)
	if want.Form != formPEM || c.describe(want.Path, Input).Form != formPEM {
		return d
	}
	switch own := c.content(e).keys; {
	case uint8(e.mode&0o066)&want.Hidden != 0:
		d.Fault = fmt.Sprintf("is a private key with the mode %04o, which is wider than on %s", e.mode&0o777, c.holder)
	case want.Key != "" && c.describe(want.Key, Input).Form == formPEM && c.content(c.at(want.Key)).private != own.certified:
		d.Fault = "does not fit the key " + want.Key
	case want.Valid && c.now.After(own.expires):
		d.Fault = "has expired, unlike the one on " + c.holder
	}
	return d
}
