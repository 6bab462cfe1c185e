package cspoc

import (
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha512"
	"fmt"

	"github.com/go-crypt/x/crypt"
)

// Passwords leave this program as a hash only: in the form that crypt(3) of Linux calls $6$ (SHA-512, 5000 rounds), and in AIX's
// {ssha512} (PBKDF2 with HMAC-SHA-512).

// cryptLetters are the digits of both forms.
const cryptLetters = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

// hashes computes both forms with a new salt.
func hashes(password string) (linux, aix string, err error) {
	salt := make([]byte, 16)
	_, _ = rand.Read(salt) // never fails (crypto/rand)
	for i := range salt {
		salt[i] = cryptLetters[salt[i]&63]
	}
	if aix, err = hashAIX(password, string(salt), 6); err != nil {
		return "", "", fmt.Errorf("make the password's hash: %w", err)
	}
	return HashLinux(password, string(salt)), aix, nil
}

// HashLinux computes SHA-512 crypt with the default number of rounds.
func HashLinux(password, salt string) string {
	return "$6$" + salt + "$" + string(crypt.KeySHACrypt(sha512.New, []byte(password), []byte(salt), 5000))
}

// letters writes n digits of v, the lowest first.
func letters(out []byte, v uint, n int) []byte {
	for range n {
		out = append(out, cryptLetters[v&63])
		v >>= 6
	}
	return out
}

// hashAIX is {ssha512}: 2 to the power of cost rounds, and the digest in groups of three bytes.
func hashAIX(password, salt string, cost int) (string, error) {
	sum, err := pbkdf2.Key(sha512.New, password, []byte(salt), 1<<cost, sha512.Size)
	if err != nil {
		return "", err
	}
	out := fmt.Appendf(nil, "{ssha512}%02d$%s$", cost, salt)
	for ; len(sum) >= 3; sum = sum[3:] {
		out = letters(out, uint(sum[0])<<16|uint(sum[1])<<8|uint(sum[2]), 4)
	}
	return string(letters(out, uint(sum[0])<<16, 2)), nil // AIX writes only two digits for the last byte
}
