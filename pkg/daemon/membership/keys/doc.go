// Package keys renews the credentials of nodes and clients while the cluster runs: certificates, the cluster's CA, the
// gossip key, and the list of the members' keys. It also issues certificates to clients.
//
// # Rotation of the CA
//
// Every member holds the CA's key (package identity), so anybody who was once root on one can make certificates until
// `clmgr rotate ca`. The rules are in pkg/core/state/ca.go, and the work in pkg/daemon/membership/keys/rotateca.go.
//
//   - `begin` is proposed when the operator asks. Then the leader makes a CA.
//   - `offer` is proposed when the CA exists. Then the log names its certificate's digest. Each member gets the key,
//     trusts both CAs, and reports `hold`.
//   - `use` is proposed when every member holds it. Then nodes renew their certificates under it, one by one, and the
//     gossip key is rotated.
//   - `forget` is proposed when every member shows a new certificate, one gossip key is left, and some seconds have
//     passed. Then the old CA is distrusted, its key deleted, and its connections closed.
//
// Members always accept each other: nobody shows a new certificate before all trust the new CA, and nobody forgets the
// old one before all show the new. The log refuses a premature step. The rotation touches no lease, vote or instance. A
// node that is shut out is merely silent, and its lease runs out as usual.
//
// # How the key travels
//
// It travels over TLS 1.3, never through the log. Logs, snapshots and backups last, so a thief who has the members'
// keys could open a sealed copy years later.
//
//   - Nobody can request the key. The leader sends it to the member's own address, so a thief of the old CA would have
//     to take that address too.
//   - The receiver accepts only the key whose certificate has the digest in the log, so the sender does not matter: an
//     outsider cannot write the log.
//   - A thief who is active as a member during the rotation can do all that a member can, and must be cut off first.
//
// # Failures during a rotation
//
//   - The leader is lost. A successor that holds the key continues. One that does not makes another CA, which is
//     allowed before `use`, when nobody has a certificate from it.
//   - A node is down. Before `use`, the rotation waits until the node returns with its old certificate and gets the
//     key. After `use`, it returns trusting both CAs, and renews.
//   - A node does not return. `clmgr -f rotate ca WITHOUT=node3` continues without it, if it is not up. After `forget`
//     it must join anew.
//   - A node replays its log. It ignores steps older than its file of CAs, or it would drop the newest key.
//
// # What else depends on the CA
//
//   - Join tokens pin the CA. A thief of the old CA's key could pose as the cluster and learn the tokens. So `use`
//     voids open tokens, and nobody can join until `forget`.
//   - The gossip key is derived from the CA's key; its number says from which.
//   - The repository volume ties each slot to the certificate with which its member joined. To avoid moving every slot,
//     `hold` records that certificate's digest, which stays valid without its CA. An omitted member loses its slot
//     before `forget`, so that no signature becomes uncheckable.
//   - The repository voter rereads the file of CAs every second, hence the pause before `forget`.
//   - Clients' certificates stay valid, because the log lists their keys and the handshake proves them; the CA's
//     signature adds nothing. Each new CA is also cross-signed by its predecessor, so a client up to eight rotations
//     behind learns the current one and updates its access file. Until then the old CA's thief can deceive that client;
//     where that matters, make a new access file.
package keys
