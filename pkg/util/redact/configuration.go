package redact

import (
	"regexp"
	"slices"
	"strings"
)

var (
	// directive matches a line of a name and its value. Many files have only a blank between them.
	directive = regexp.MustCompile(`(?m)^[ \t]*(?:export[ \t]+)?([\w.-]+)[ \t=:]+([^\s=:][^\r\n]*)`)
	// userRule matches the passwords in a rule for a user of Redis.
	userRule   = regexp.MustCompile(`(?m)^[ \t]*user[ \t].*`)
	inUserRule = regexp.MustCompile(`[ \t][<>](\S+)`)
	// comparedValue matches a value behind an operator of two signs, and cryptHash a hash as crypt(5) writes it.
	comparedValue = regexp.MustCompile(`([\w.-]+)[ \t]*[:=+]=[ \t]*("[^"\n]*"|'[^'\n]*'|[^\s,;]+)`)
	cryptHash     = regexp.MustCompile(`\$(?:[1567y]|2[abxy]|apr1|gy|argon2i?d?)\$[\w./$=,+-]{16,}`)
)

// MaskConfiguration masks the secrets in the text of a configuration file.
func MaskConfiguration(text string) string {
	found := find(text, Output)
	for _, m := range directive.FindAllStringSubmatchIndex(text, -1) {
		name, value := strings.ToLower(text[m[2]:m[3]]), text[m[4]:m[5]]
		if name == "password" && strings.Contains(value, "pam_") || noSecret(strings.TrimRight(value, " \t;")) {
			continue // a step of PAM, or a switch
		}
		if Ends(name) && !strings.Contains(value, "://") || endsWith(name, []string{"psk", "pw", "masterauth", "primaryauth"}) {
			found = append(found, span{m[4], m[5], name})
		}
	}
	for _, m := range comparedValue.FindAllStringSubmatchIndex(text, -1) {
		if name := strings.ToLower(text[m[2]:m[3]]); Ends(name) {
			found = slices.DeleteFunc(found, func(s span) bool { return s.from >= m[3] && s.to <= m[4] }) // half of the operator
			found = append(found, span{m[4], m[5], name})
		}
	}
	for _, m := range cryptHash.FindAllStringIndex(text, -1) {
		found = append(found, span{m[0], m[1], "password"})
	}
	for _, rule := range userRule.FindAllStringIndex(text, -1) {
		for _, m := range inUserRule.FindAllStringSubmatchIndex(text[rule[0]:rule[1]], -1) {
			found = append(found, span{rule[0] + m[2], rule[0] + m[3], "user"})
		}
	}
	return replace(text, merged(found), func(span) string { return Hidden })
}
