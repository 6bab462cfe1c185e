package executor

// A Censor takes out of a failed program's message what it has from private files. It must return soon. acted is false
// for a program that only looks, such as a monitor.
type Censor func(text string, acted bool) string

// SetCensor sets the one that Censored asks.
func (r *Runner) SetCensor(c Censor) { r.censor.Store(&c) }

// Censored makes a failed program's message fit for the events, which notifications send out.
func (r *Runner) Censored(text string, acted bool) string {
	if c := r.censor.Load(); c != nil && text != "" {
		return (*c)(text, acted)
	}
	return text
}
