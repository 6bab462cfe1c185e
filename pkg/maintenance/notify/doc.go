// Package notify tells people and other systems about the cluster's events: by mail, by a webhook, or by a program.
//
// Every member keeps a queue on its own disk, with the waiting messages and the latest results. Each node adds new events
// of the history by itself. Only the leader sends, and it shares its queue after each change. A new leader first fetches
// the queues of the others and continues with the newest. So a message is sent at least once, even if the leader dies.
// It is sent twice if the leader dies after sending it and before another member has its queue. A message keeps its id,
// so a receiver can recognise the duplicate.
//
// Guarantees: no event is sent before it is in the cluster's history, nothing in the cluster waits for a notification,
// the queue is bounded, and each message ends as delivered or as given up, with the reason. Order is not guaranteed.
// Delivered means that the mail server or web server has accepted the message.
//
// Secrets are read from files on the node when they are needed. They never appear in the queue, a message or an error.
package notify
