package redact

import (
	"bytes"
	"encoding/json"
)

// sentenceKeys are the keys under which the API and the replicated log carry human-readable text. Advice and commands
// are excluded: they never quote a program, and must remain usable as typed.
var sentenceKeys = map[string]bool{"sentence": true, "sentences": true, "reason": true, "why": true, "what": true,
	"detail": true, "message": true, "failed": true, "error": true, "refused": true, "warnings": true}

// JSON applies Sentence to each sentence in the output of json.Marshal. It returns doc itself if there is no secret.
// Working on the encoded form covers new types automatically, and changes no value that other goroutines may be
// reading.
func JSON(doc []byte) []byte {
	return mapStrings(doc, func(key []byte) bool { return sentenceKeys[string(key)] }, Sentence)
}

// mapStrings applies mask to the strings of a JSON document whose nearest key is chosen.
func mapStrings(doc []byte, chosen func(key []byte) bool, mask func(string) string) []byte {
	var out []byte
	done, masks := 0, chosen(nil)
	for i := 0; i < len(doc); i++ {
		switch doc[i] {
		case '{', '}', ']':
			masks = chosen(nil)
		case '"':
			start := i
			for i++; i < len(doc) && doc[i] != '"'; i++ {
				if doc[i] == '\\' {
					i++
				}
			}
			switch {
			case i+1 >= len(doc):
			case doc[i+1] == ':':
				masks = chosen(doc[start+1 : i])
			case masks:
				if masked := maskString(doc[start:i+1], mask); masked != nil {
					out, done = append(append(out, doc[done:start]...), masked...), i+1
				}
			}
		}
	}
	if out == nil {
		return doc
	}
	return append(out, doc[done:]...)
}

// maskString masks a JSON string. It returns nil if that changes nothing.
func maskString(quoted []byte, mask func(string) string) []byte {
	text := string(quoted[1 : len(quoted)-1])
	if bytes.IndexByte(quoted, '\\') >= 0 && json.Unmarshal(quoted, &text) != nil {
		return nil
	}
	masked := mask(text)
	if masked == text {
		return nil
	}
	b, _ := json.Marshal(masked) // a string always encodes
	return b
}
