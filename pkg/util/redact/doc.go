// Package redact holds the one rule that says what a secret is: the value of a certain name, the argument of a certain
// option, or a text of a certain shape. It is used to mask the definition, the output of programs, messages, collected
// logs and imported files. The package is pure.
//
// # Which secrets are masked
//
// Holdfast masks the following, whatever their case and separators. It masks no others, such as a password that is an
// argument on its own.
//
//   - Values whose name contains `passw`, `passphrase`, `passcode`, `secret`, `token`, `community`, `credential`,
//     snmp_priv or hexadecimal_kg, or ends in `pass`, `pwd` or `cookie`. Names that end in _file or _script are not
//     masked.
//   - API, access, account, application, auth, encryption, private, session, shared and signing keys.
//   - Passwords in addresses (`app/x@db`, `https://app:x@host`), the keys in the URLs of webhooks, join tokens, and the
//     header Authorization.
//   - The password options of common clients, such as `mysql -pX`, `redis-cli -a X`, `curl -u me:X`, `ldapsearch -w X`
//     and `sshpass -p X`. A port or a file, as in `pg_isready -p 5432` or `haproxy -p /run/x.pid`, stays readable.
//   - In the definition and imported files, also the values of names that end in `pw` or `psk`, long values of `key`
//     and `auth`, and a word such as `-pSecret1` after any program.
package redact
