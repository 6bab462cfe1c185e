package backup

import (
	"errors"
	"strings"
)

const bech32Letters = "qpzry9x8gf2tvdw0s3jn54khce6mua7l"

// CheckRecipient validates an age public key. The checksum catches a typo now rather than during the nightly run. The
// error never includes the text, which may be a private key.
func CheckRecipient(key string) error {
	if strings.HasPrefix(strings.ToUpper(key), "AGE-SECRET-KEY-") {
		return errors.New("this is a private key, which must stay outside the cluster; use the public key, from age-keygen -y FILE")
	}
	data, ok := strings.CutPrefix(key, "age1")
	if !ok || len(data) != 58 || strings.Trim(data, bech32Letters) != "" {
		return errors.New("this is not a public key of age; use the 62 characters (age1...) that age-keygen -y FILE prints")
	}
	values := []byte{3, 3, 3, 0, 'a' & 31, 'g' & 31, 'e' & 31} // "age", as BIP 173 expands it
	for i := range len(data) {
		values = append(values, byte(strings.IndexByte(bech32Letters, data[i])))
	}
	sum := uint32(1)
	for _, v := range values {
		top := sum >> 25
		sum = sum&0x1ffffff<<5 ^ uint32(v)
		for bit, g := range []uint32{0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3} {
			sum ^= top >> bit & 1 * g
		}
	}
	if sum != 1 {
		return errors.New("the public key has a typing error; copy it again from age-keygen -y FILE")
	}
	return nil
}
