# other-builds.sh PROGRAMS: a program is packed, and goes on where each library and program of the
# system that it uses is another build, and then again here. Prints what it has written. It holds
# a library and the list of libraries as the loader does that is in the middle of its work.
programs=$1 here=$2
if [ -z "$here" ]; then
  here=$(mktemp -d)
  trap 'rm -rf "$here"' EXIT
  cp -r "$programs/mosd-live" "$programs/mosd-guard" "$0" "$here"
  [ ! -d "$programs/criu" ] || cp -r "$programs/criu" "$here"
  as=
  # What root may is no proof for others.
  if [ "$(id -u)" = 0 ]; then
    chown -R 12345:12345 "$here"
    as="setpriv --reuid 12345 --regid 12345 --clear-groups"
  fi
  $as bash "$here/${0##*/}" "$programs" "$here"
  exit
fi

cd "$here"
export user=$(id -u) group=$(id -g)
criu=criu
[ ! -d criu ] || criu=$here/criu/criu
mkfifo orders
exec 5<>orders
mkdir images
: >answers >out

# live WORD...: these start it
live() {
  "$@" ./mosd-live -c "$criu" -g ./mosd-guard "$here/images" python3 -c '
import mmap, os, time
libc = next(line.split()[-1] for line in open("/proc/self/maps") if "/libc.so" in line)
held = [open(path, "rb", 0) for path in (libc, "/etc/ld.so.cache")]
were = [open(file.name, "rb").read() for file in held]
heads = [file.read(832) for file in held]
listed = mmap.mmap(held[1].fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ)
print("begun", flush=True)
for i in range(3):
  print(i, flush=True)
  while not os.path.exists("go%d" % i): time.sleep(0.02)
print([head + file.read() for head, file in zip(heads, held)] == were, listed[:] == were[1])
import zlib
print(zlib.crc32(b"after"), os.popen("echo and others").read().strip())' \
    >>out 2>&1 3<orders 4>>answers &
  pid=$!
}

has_said() { [ "$(cat answers out | grep -cx "$2")" = "$1" ]; }

# said N LINE: waits until it has answered or written so N times
said() {
  until has_said "$@"; do
    if ! kill -0 $pid 2>/dev/null || grep -qE '^(plain|unable|lost)' answers; then
      # It may have ended right after it had said so.
      ! has_said "$@" || return 0
      cat answers out
      kill $pid 2>/dev/null
      exit 1
    fi
    sleep 0.02 # sleeps because nothing tells of a line in a file
  done
}

pack() {
  said "$1" up
  said 1 "$2"
  printf 'carry\nsave\n' >&5
  said "$1" saved
  wait $pid
  # As the daemon lays it at the next node.
  mv images/commit image && rm -r images && mv image images
  touch "go$2"
}

cat >elsewhere <<'S'
python=$(command -v python3)
files="$python /etc/ld.so.cache $(ldd "$python" /bin/sh | grep -o '/[^ :]*\.so[^ :]*')"
for file in $(readlink -f $files | sort -u); do
  cp "$file" "${file##*/}" && printf more >>"${file##*/}" && mount --bind "${file##*/}" "$file" || exit
done
exec unshare -U "--map-user=$user" "--map-group=$group" "$@"
S
live
pack 1 0
live unshare -Urm bash elsewhere
pack 2 1
live
said 3 up
touch go2
wait $pid
cat out
