#!/usr/bin/env bash
# Adds the sections that the manual of a release has to anchors.txt. See README.md.
#
# usage: anchors.sh COMMIT

set -euo pipefail
export LC_ALL=C

if (($# != 1)); then
    echo "usage: $0 COMMIT" >&2
    exit 64
fi
cd "$(dirname "$0")/../.."
list=tests/compatibility/anchors.txt

pages=$(git ls-tree --name-only "$1" src/guide/ | sed -n '/\.md$/p')
for page in $pages; do
    git show "$1:$page" | awk -v page="$page" '
        /^ *```/ { in_code = !in_code }
        !in_code && sub(/^##+ /, "") {
            anchor = tolower($0)
            gsub(/[^a-z0-9_ -]/, "", anchor)
            gsub(/ /, "-", anchor)
            print page "#" anchor
        }
    '
done | sort -u -o "$list" - "$list"
