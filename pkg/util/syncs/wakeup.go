package syncs

// This file tells a goroutine that there is work, without ever waiting for that goroutine.

// Wake does nothing if the channel is full. With a buffer of one, wake-ups are merged and none is lost.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
