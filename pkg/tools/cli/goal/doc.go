// Package goal says when a command is done. A goal is judged from one status after another, and names what is still missing until then.
package goal
