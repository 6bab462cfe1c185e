// Package identity holds who a node is: the cluster's certificate authority, the node's certificate, the gossip key, the TLS
// configurations made of them, and the one-time tokens by which another node joins.
//
// All cryptography is the standard library's: ECDSA P-256, SHA-256, TLS 1.3. A peer is who its certificate says: a URI
// holdfast://<cluster uuid>/<node name>, signed by this cluster's CA. Addresses and host names play no part, and a certificate
// alone opens nothing: the caller's membership function is asked at each handshake.
//
// Every member holds the CA's key, so that any of them can admit a new node while others are down. A root user of one member
// can therefore name itself as any node; the package does not protect members from each other. Certificates do not run out
// (a cluster must not stop because ten years have passed or a clock is wrong): a node is shut out by removing it from the
// membership, and its certificate stays void when a node of the same name is added later: each carries a number (Number), and
// the membership knows the lowest that is good for each name.
//
// A node renews the certificate that it shows, with a new key, by itself (Renew). What is sealed for it on the repository volume, and
// what it signs there, stays with the key it joined with (MemberCert): for a new one of that, a node joins anew.
//
// Files are written to a new directory which is then renamed, so that an identity is there wholly or not at all.
//
// # The log lists the members' keys
//
// Every copy of a member's disk holds the key of the cluster's CA. So that such a copy cannot pose as any node, a
// member certificate counts only if the log lists its key (pkg/core/state/keys.go, pkg/quorum/identity/vouch.go).
//
// A certificate is valid if all of this holds:
//
//  1. The cluster's CA has signed it, and it names a member.
//  2. Its number is not below the log's floor for that name.
//  3. The name is in the definition.
//  4. The log lists its key's digest for that name, or a listed key vouches for it.
//
// The fourth rule only refuses, so no node gains a vote, lease or group by it. A refused node is merely silent, and the
// usual proofs free its groups.
//
// # Vouching
//
// A node that was down has an old list, and only the others can bring it the current one, so it must accept keys that
// are new to it. So each certificate carries up to 32 signatures that lead back to older keys:
//
//   - A renewal: the old key signs the new one. This counts wherever the old key is listed, so two keys never need
//     listing at once.
//   - An admission: the leader's key signs the newcomer's. This counts only against a list older than the admission,
//     because a newer list has the newcomer unless it was removed. So each list carries the index at which it was read.
//   - The repository voter has a new key at each start, which its host signs and no log lists.
//
// These are the special cases:
//
//   - All others renewed more than 32 times while a node was down: it must join anew.
//   - A node is restored from a backup: it must join anew if it has renewed its key since.
//   - A node joins, or joins anew: the leader gives it the list, and any old key is void.
//   - A member was down during the upgrade: the CA's signature suffices for its name until it reports its key.
//   - A defined node has never joined: nobody is accepted under its name.
//   - A daemon has not read its log yet: it uses identity/member-keys.json, unless that is damaged.
//   - The CA is rotated: all nodes renew as usual.
//   - The configuration is forced: the list survives, and nodes left behind can still ask for the epoch.
//
// With a repository volume, a renewed key's predecessor stays valid for three seconds, since the voter looks for a new
// key once a second.
//
// # Why every member keeps the CA's key
//
// Any member may become leader, and must then admit nodes, sign clients' certificates and make gossip keys. With fewer
// holders, a cluster that lost them could admit nobody when it most needs to. Each node also renews its own certificate
// and certifies its voter. The price is that members are not protected from each other.
//
// Fewer holders would gain little, because the key alone opens no connection to a member. But a thief in the network
// can still:
//
//   - read and forge gossip, which is only a hint, but can make a dead node look alive for longer;
//   - pose as a node towards workstations and joining machines, and learn their tokens.
//
// So `clmgr rotate ca` remains the answer to a stolen disk; the list protects the members until then. A living member's
// disk also holds that member's own key, until `clmgr rotate certificates NODES=node1`.
//
// # FIPS
//
// The packages are built with GOFIPS140=off and without cgo. `fips140=only` cannot work, because the heartbeats and the
// repository's keys use AES-GCM with nonces that this mode forbids.
//
// # What attackers gain
//
//   - Local user without a role. Gains: `view`, by default. Does not gain: changes or secrets; a way to redirect a
//     restore, delay a lease or flood the audit log.
//   - An application's user, or a database's superuser. Gains: the application's data; a way to stop it, make it fail
//     over or mislead its monitors. Does not gain: root, or root's files, within these limits
//     (docs/reference/security.md).
//   - Operator. Gains: a way to stop groups. Does not gain: secrets; a way to run programs or change the definition.
//   - Administrator. Gains: root on all nodes, and so the audit files. Does not gain: records that were already sent
//     elsewhere.
//   - Root on a member. Gains: root on all nodes. Does not gain: a way back after its removal and `clmgr rotate ca`.
//   - Root on a witness (docs/tasks/witness.md), or the witness's own user. Gains: root on all nodes, and the fence
//     passwords. Does not gain: a way back after its removal and `clmgr rotate ca`.
//   - Thief of a workstation. Gains: its role, until it is deleted or expires. Does not gain: `clcmd`.
//   - Thief of a phone or an unused login link. Gains: the console's pages with that role, until it is deleted or
//     expires. Does not gain: secrets, the definition, root.
//   - Thief of a shared console's disk. Gains: names and addresses of nodes; your site's key. Does not gain: any login
//     or status.
//   - Intruder on a shared console. Gains: the logins that are used there meanwhile. Does not gain: more than the pages
//     offer.
//   - Thief of a removed node's disk. Gains: the CA's key, with which to read and forge heartbeats, and to pose as a
//     node to workstations and joining machines. Does not gain: a connection to a member.
//   - Thief of a member's disk or image. Gains: everything that a member can do. Does not gain: after you rotate its
//     key: more than the row above.
//   - Reader of the repository disk. Gains: names of members, and when they write. Does not gain: definitions and
//     passwords, which are encrypted (docs/reference/security.md).
//   - Writer of the repository disk. Gains: a way to take away the disk's vote. Does not gain: forged or replayed votes
//     and records.
//   - Reader of a store. Gains: unencrypted images; those of nodes contain /etc/shadow and SSH keys. Does not gain: the
//     content of encrypted images (docs/tasks/restore.md).
//   - Writer of a store. Gains: a way to delete or spoil images, and to change their marks, the rescue ISO and unsigned
//     images. Does not gain: any use of a changed, signed image.
//   - Stranger in the network. Gains: 64 unfinished connections per address; the cluster's epoch. Does not gain: names
//     of nodes; a way to pose as a rescue system or an outpost's peer from another address.
package identity
