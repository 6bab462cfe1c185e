#!/bin/sh
# contents.sh FORMAT WORK <LIST: rewrites a package's list of files for a format, which nfpm does not do by itself.
# Manual pages are compressed into WORK, and rpm learns which files are documentation.
set -eu
format=$1 work=$2

# entry SOURCE DESTINATION MODE
entry() {
    source=$1 destination=$2 type=
    case $destination in
    /usr/share/man/*)
        source=$work/${1##*/}.gz destination=$2.gz
        gzip -n9 <"$1" >"$source"
        ;;
    esac
    [ "$format" != rpm ] || type=' type: doc,'
    printf '  - {src: "%s", dst: %s,%s file_info: {mode: %s}}\n' "$source" "$destination" "$type" "$3"
}

while IFS= read -r line; do
    case $line in
    *'type: symlink'* | *'type: dir'* | *'packager: '*) printf '%s\n' "$line" ;;
    '  - {src: '*', dst: /usr/share/doc/'* | '  - {src: '*', dst: /usr/share/man/'*)
        from=${line#*src: } to=${line#*dst: } mode=${line#*mode: }
        from=${from%%,*} to=${to%%,*} mode=${mode%%\}*}
        from=${from#\"} from=${from%\"}
        case $line in
        *'type: tree'*)
            find "$from" | LC_ALL=C sort | while read -r file; do
                if [ -d "$file" ]; then
                    printf '  - {dst: %s, type: dir, file_info: {mode: 0755}}\n' "$to${file#"$from"}"
                else
                    entry "$file" "$to${file#"$from"}" "$([ -x "$file" ] && echo 0755 || echo 0644)"
                fi
            done
            ;;
        *'*'*) for file in $from; do entry "$file" "$to${file##*/}" "$mode"; done ;;
        *) entry "$from" "$to" "$mode" ;;
        esac
        ;;
    *) printf '%s\n' "$line" ;;
    esac
done
