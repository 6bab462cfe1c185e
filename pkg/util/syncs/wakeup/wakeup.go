// Package wakeup tells a goroutine that there is work, without ever waiting for that goroutine.
package wakeup

// Send does nothing if the channel is full. With a buffer of one, wake-ups are merged and none is lost.
func Send(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
