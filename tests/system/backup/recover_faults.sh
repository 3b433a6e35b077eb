# The part of `recover` in which the command refuses, is killed or finds the disk full; sourced. Node a is the only one that is left, and is down.
state=$cluster/a/state
shown() { awk -v what="$1" '$1 == what { sub(/:$/, "", $2); print $2 }' "$dir/recover.out"; }
put_back() { rm -rf "$state"; cp -a "$dir/survivor" "$state"; }

cp -a "$state" "$dir/survivor"
must_refuse_recovery "a recovery without a yes" "say --yes"
old=$(shown entry) objects=$(shown objects)
[ "$objects" -ge $((2 * $(count_keys maker))) ] || fail "$objects objects for $(count_keys maker) keys"
grep -q "^    b  *id 2" "$dir/recover.out" && grep -q "^    c  *id 3" "$dir/recover.out" || { cat "$dir/recover.out"; fail "the lost nodes are not named"; }

# Directory and log stand in for each other, as far as they can.
without() { # without FILES TEXT
	put_back
	(cd "$state" && rm -f $1)
	must_refuse_recovery "without $1" "$2"
}
without "directory.db directory.db-wal directory.db-shm" "made again from the log"
[ "$(shown entry) $(shown objects)" = "$old $objects" ] || { cat "$dir/recover.out"; fail "the log alone does not lead to entry $old, $objects objects"; }
without "log.db log.db-wal" "The log is damaged, so the last changes may be lost"
without "log.db directory.db" "Restore the cluster from a backup"
# A node that was left behind goes on in a still later era, if it must.
put_back
echo 2999999999000000 >"$state/later-era"
must_refuse_recovery "a node that was left behind" "went on without this node"
recover --yes || { cat "$dir/recover.out"; fail "a node that was left behind can't be recovered"; }
must_refuse_recovery "its next recovery" "say --yes" >/dev/null
[ "$(shown entry)" -gt $((2999999999000000 + 2 ** 32)) ] && [ ! -e "$state/later-era" ] || fail "it goes on from $(shown entry)"

put_back
mv "$cluster/a/cluster.secret" "$dir/secret"
(umask 077 && openssl rand -hex 32 >"$cluster/a/cluster.secret")
must_refuse_recovery "another cluster's secret" "made with another cluster secret" --yes
mv "$dir/secret" "$cluster/a/cluster.secret"

# Killed at one change of a file after the other.
unfinished=0
for ((call = 1; ; call += stride)); do
	put_back
	"$CRATON_BUILD/tests/support/kill-at" $call "$cratond" -c "$settings" recover --yes >"$dir/killed.out" 2>&1
	killed=$?
	must_refuse_recovery "killed at change $call" "say --yes" >/dev/null
	[ "$(shown objects)" = "$objects" ] || { cat "$dir/recover.out"; fail "killed at change $call: $(shown objects) objects, not $objects"; }
	if [ "$(shown entry)" = "$old" ]; then
		unfinished=$((unfinished + 1))
	else
		[ "$(shown entry)" -gt $((old + 65536)) ] || fail "killed at change $call: goes on from $(shown entry)"
	fi
	[ $killed = 0 ] && break
	[ $killed = 137 ] || { cat "$dir/killed.out"; fail "killed at change $call: status $killed"; }
done
[ $unfinished -gt 5 ] || fail "only $unfinished of the killed commands had changed nothing"
passed "killed at one in $stride of $call changes"

# New contents that are complete, and not all in their places: an ordinary start finishes that.
until [ -e "$state/adopted/log.db" ]; do
	[ $((call -= 1)) -gt 0 ] || fail "never killed between the two"
	put_back
	"$CRATON_BUILD/tests/support/kill-at" $call "$cratond" -c "$settings" recover --yes >"$dir/killed.out" 2>&1
done
start_node a
until_true "node a leads" eval '[ "$(leader)" = a ]'
[ "$(fact a applied)" -gt $((old + 65536)) ] || fail "node a started from $(fact a applied), not from the new contents"
"$cratond" -c "$settings" --check recover --yes >"$dir/check.out" 2>&1
[ $? = 64 ] || { cat "$dir/check.out"; fail "--check with a command is not refused"; }
"$cratond" -c "$settings" --check >"$dir/check.out" 2>&1 || { cat "$dir/check.out"; fail "cratond --check after a recovery"; }
kill_node a
passed "a start finishes what was interrupted after change $call"

put_back
for file in directory.db log.db snapshot; do
	printf 'write_error = ENOSPC\nfile = %s\n' $file >"$dir/disk.conf"
	! CRATON_DISK_FOLDER=$state/ CRATON_DISK_CONTROL=$dir/disk.conf LD_PRELOAD=$CRATON_BUILD/tests/fault/libfault-disk.so \
		"$cratond" -c "$settings" recover --yes >"$dir/full.out" 2>&1 || { cat "$dir/full.out"; fail "a full disk was not noticed: $file"; }
	must_refuse_recovery "a full disk for $file" "say --yes"
	[ "$(shown entry)" = "$old" ] || fail "a full disk changed something: $(shown entry), not $old"
done
