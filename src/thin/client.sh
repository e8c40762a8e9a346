#!/usr/bin/env bash
# Sends one command to the leader, and prints the answer. Exits with 0 if the command was executed.
# It repeats the command only after an attempt without effect, so a write is never applied twice.

if (($# < 2)) || [[ $1 != *:* || $* == *$'\n'* ]]; then
    echo "usage: $0 127.0.0.1:7001 (get KEY | set KEY VALUE | cas KEY OLD NEW)" >&2
    exit 64
fi
first=$1
address=$first
shift

while ((SECONDS < 10)); do
    answer="no connection"
    host=${address%:*}
    if exec 3<>"/dev/tcp/${host//[][]/}/${address##*:}"; then
        printf '%s\n' "$*" >&3
        IFS= read -r -t 5 answer <&3 || answer=unknown
    fi 2>/dev/null
    # A read never has an effect.
    [[ $answer == unknown && $* == [gG][eE][tT]\ * ]] && answer=busy

    case $answer in
    ok | mismatch | none | "value "*) printf '%s\n' "$answer" && exit 0 ;;
    "redirect "*) address=${answer#redirect } ;;
    "no connection" | "no leader" | busy) address=$first ;;
    *) printf '%s\n' "$answer" >&2 && exit 1 ;;
    esac
    sleep 0.05
done
echo "error: $answer; start a majority of the servers, and name one that runs" >&2
exit 1
