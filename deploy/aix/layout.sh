#!/bin/sh
# layout.sh MANAGER DIRECTORY prepares the unpacked archive for a package manager, installp or rpm. It writes into DIRECTORY:
#
#   root/opt/holdfast             the files
#   client.files, server.files    the directories and files of each part
#   client.STEP, server.STEP      the script for each step: admit, configure, release and unconfigure
#
# Each script has the whole text of install.sh, because a package's files are not there before it is installed.
set -eu
manager=$1 to=$2
here=$(cd "$(dirname "$0")" && pwd)
list=$here/holdfast.sha256
top=$to/root/opt/holdfast
umask 022

/bin/sh "$here/install.sh" verify
mkdir -p "$top"
while read -r _ name; do
    mkdir -p "$(dirname "$top/$name")"
    cp "$here/$name" "$top/$name"
done <"$list"
cp "$list" "$top/$manager.list" # tells install.sh who owns the files
chmod -R u+w,a+rX,go-w "$to/root"

(cd "$to/root" && find opt/holdfast -print) | sed 's|^|/|' | LC_ALL=C sort >"$to/files"
server='^/opt/holdfast/(sbin|snmp|node\.yaml)(/|$)'
grep -E "$server" "$to/files" >"$to/server.files"
grep -E -v "$server" "$to/files" >"$to/client.files"

for part in client server; do
    for step in admit configure release unconfigure; do
        {
            echo '#!/bin/sh'
            case $manager:$step in
            *:admit) printf '%s\n' '(' 'set -- aix' "$(cat "$here/preinstall")" ')' '[ $? = 0 ] || exit 1' ;; # "(...) ||" would turn off its set -e
            rpm:release | rpm:unconfigure) echo "[ \"\$1\" = 0 ] || exit 0 # an upgrade" ;;
            esac
            echo "set -- package $step $manager $part"
            cat "$here/install.sh"
        } >"$to/$part.$step"
        chmod 755 "$to/$part.$step"
    done
done
