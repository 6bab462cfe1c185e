package rebuild

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base32"
	"strings"
)

// codeRounds makes each attempt to find a key for a known code cost a few milliseconds. The code has 40 bits.
const codeRounds = 1 << 16

// codeLetters is Crockford's alphabet, which omits i, l, o and u.
var codeLetters = base32.NewEncoding("0123456789abcdefghjkmnpqrstvwxyz").WithPadding(base32.NoPadding)

// Code returns the code that the rescue system with this key displays.
func Code(key string) string {
	sum, err := pbkdf2.Key(sha256.New, key, []byte("holdfast rescue"), codeRounds, 5)
	if err != nil { // only for keys that are too short in FIPS mode
		return ""
	}
	return codeLetters.EncodeToString(sum)
}

// FormatCode splits the code in two, so that people can read it.
func FormatCode(code string) string {
	if len(code) != 8 {
		return code
	}
	return code[:4] + "-" + code[4:]
}

// ParseCode undoes FormatCode, and corrects letters that are easily mistaken for digits.
func ParseCode(typed string) string {
	return strings.NewReplacer("-", "", " ", "", "o", "0", "i", "1", "l", "1").Replace(strings.ToLower(typed))
}
