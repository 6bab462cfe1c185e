package opens

func LimitEvents(n int64) { maxEvents = n }

// Stall keeps the listener from passing events on.
func (w *Watcher) Stall() (resume func()) {
	w.mu.Lock()
	return w.mu.Unlock
}
