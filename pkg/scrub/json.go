package scrub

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
	var out []byte
	done, sentence := 0, false
	for i := 0; i < len(doc); i++ {
		switch doc[i] {
		case '{', '}', ']':
			sentence = false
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
				sentence = sentenceKeys[string(doc[start+1:i])]
			case sentence:
				if masked := maskString(doc[start : i+1]); masked != nil {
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

// maskString masks a JSON string. It returns nil if the string contains no secret.
func maskString(quoted []byte) []byte {
	text := string(quoted[1 : len(quoted)-1])
	if bytes.IndexByte(quoted, '\\') >= 0 && json.Unmarshal(quoted, &text) != nil {
		return nil
	}
	masked := Sentence(text)
	if masked == text {
		return nil
	}
	b, _ := json.Marshal(masked) // a string always encodes
	return b
}
