#!/bin/sh
# A Debian 13 machine under software emulation. Needs a Debian host and qemu-system-x86, but not root.
#
#   vm.sh create DIRECTORY [JDK]                  downloads the packages once, and creates a new disk
#   vm.sh qemu DIRECTORY PORT KERNEL CPU OPTIONS  boots the kernel of a Debian release, such as "bookworm"
#   vm.sh bochs DIRECTORY PORT KERNEL CPU OPTIONS the same with Bochs, which is slower but has AVX-512 and XSAVEC
#
# The machine connects a root shell to the PORT on this host's loopback interface, and has copies of
# DIRECTORY/share in /share and of the JDK in /jdk. OPTIONS are for the kernel.
#
# It has no network unless $LINK_PORT is set. Its Ethernet frames then go through that UDP port and the next one to a second
# machine, and neither changes the disk. $LINK_END is 0 for one and 1 for the other, which cannot be Bochs.
set -eu
here=$(dirname -- "$(readlink -f -- "$0")")
sources=${here%/node/keeper-client/*}
PATH=$PATH:/usr/sbin
mkdir -p "$2/share"
cd "$2"

link_port=${LINK_PORT-} link_end=${LINK_END:-0}

# The disk's size is a multiple of a cylinder, for Bochs.
CYLINDERS=4096 HEADS=16 SECTORS=63

# Runs an apt program for a release, as if no package were installed, without touching the host's state.
apt_for() (
  state=$PWD/apt/$1 program=$2
  mirror=$(cat /etc/apt/sources.list /etc/apt/sources.list.d/* 2>/dev/null | grep -v '^ *#' | grep -oEm1 'https?://[^ ]+/debian/?( |$)')
  mkdir -p "$state/lists/partial" "$state/none" archives/partial
  : >"$state/status"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $1 main" >"$state/sources"
  shift 2
  "$program" -o APT::Sandbox::User="$(id -un)" -o Dir::Etc::SourceList="$state/sources" -o Dir::Etc::SourceParts="$state/none" \
    -o Dir::State::Lists="$state/lists" -o Dir::State::Status="$state/status" -o Dir::Cache::Archives="$PWD/archives" \
    -o Dir::Cache::PkgCache="$state/cache" -o Dir::Cache::SrcPkgCache= -o APT::Install-Recommends=false -o Debug::NoLocking=1 \
    -o Acquire::Languages=none -o Acquire::Retries=3 "$@"
)

# unpack DIRECTORY PACKAGE...: unpacks packages of Debian 13 with their dependencies.
unpack() (
  tree=$1
  shift
  rm -rf "$tree.new" archives
  apt_for trixie apt-get -qq -y --download-only install "$@"
  for package in archives/*.deb; do dpkg-deb -x "$package" "$tree.new"; done
  rm -rf archives "$tree.new/usr/share/doc" "$tree.new/usr/share/locale" "$tree.new/usr/share/man"
  mv "$tree.new" "$tree"
)

# Copies a kernel module into the initramfs, and lists it after its dependencies.
add_module() (
  file=$(find package -name "$1.ko*")
  [ -n "$file" ] && [ ! -e "initramfs/$1.ko" ] || exit 0
  xz -dcf "$file" >"initramfs/$1.ko"
  for dependency in $(tr '\0' '\n' <"initramfs/$1.ko" | sed -n 's/^depends=//p' | tr , ' '); do
    add_module "$dependency"
  done
  echo "$1" >>initramfs/modules
)

download_kernel() {
  apt_for "$1" apt-get -qq update
  rm -rf package initramfs "$1" ./*.deb
  apt_for "$1" apt-get -qq download "$(apt_for "$1" apt-cache depends linux-image-amd64 | grep -om1 'linux-image-[0-9].*')"
  dpkg-deb -x linux-image-*.deb package
  mkdir -p "$1" initramfs/bin initramfs/dev initramfs/root
  # The last row is for CRIU.
  for module in ata_piix sd_mod crc32c_generic ext4 e1000 \
    unix_diag tcp_diag udp_diag raw_diag af_packet_diag netlink_diag veth nf_tables; do
    add_module "$module"
  done
  mv initramfs "$1"
  mv package/boot/vmlinuz-* "$1/kernel"
  rm -r package ./*.deb
}

compile() {
  program=$1
  shift
  gcc -O1 -Wall -Wextra -Wl,-z,lazy -o "share/$program" "$@"
}

# The host's glibc and a static build add two dynamic loaders to the machine's own.
build_programs() {
  mkdir -p share/host
  for library in ld-linux-x86-64.so.2 libc.so.6 libm.so.6; do cp -L "/usr/lib/x86_64-linux-gnu/$library" share/host; done
  compile libresolver.so -shared -fPIC "$here/resolver.c"
  compile memory "$here/memory.c"
  compile registers "$here/registers.c" -Lshare -lresolver -lm -Wl,-rpath,/share
  compile registers-host "$here/registers.c" -Lshare -lresolver -lm -Wl,-rpath,/share/host:/share,--dynamic-linker,/share/host/ld-linux-x86-64.so.2
  compile registers-static -static -Dslowly_bound=rand "$here/registers.c" -lm
  compile restless-memory "$here/restless-memory.c" -O2 -pthread
  cp "$here/direct.py" share
  install "$here/live.sh" share/live
  install "$here/spread.sh" share/spread
  install "$here/../spread/broker.sh" share
  compile random-program "$here/../spread/random-program.c" -O2 -pthread
  sed 's|@NAME@|mosey|; s|@INSTALLATIONS@/lib/node/native|/share|' "$sources/deploy/src/dist/share/service/apparmor" >share/profile
}

create() {
  for release in bookworm trixie; do [ -e "$release/kernel" ] || download_kernel "$release"; done
  [ -e root ] || unpack root apparmor bash busybox-static coreutils criu dash grep mawk python3-minimal sed util-linux xz-utils
  for release in bookworm trixie; do
    install "$here/init" "$release/initramfs/init"
    cp root/usr/bin/busybox "$release/initramfs/bin"
    (cd "$release/initramfs" && find . | bin/busybox cpio -o -H newc) >"$release/initrd"
  done
  build_programs
  rm -rf root/share root/jdk disk
  cp -r share root
  if [ -n "$1" ]; then mkdir root/jdk && cp -rL "$1/bin" "$1/conf" "$1/lib" root/jdk; fi
  chmod -R a+rX root
  truncate -s $((CYLINDERS * HEADS * SECTORS * 512)) disk
  mkfs.ext4 -q -O ^has_journal,^metadata_csum -d root disk
}

# Runs a program of Debian 13 on this host.
run_tool() {
  libraries=$PWD/bochs/usr/lib/x86_64-linux-gnu
  "$libraries/ld-linux-x86-64.so.2" --library-path "$libraries:$libraries/pulseaudio" "$@"
}

KERNEL_OPTIONS='console=ttyS0,115200 quiet panic=-1 mitigations=off no_timer_check tsc=reliable cryptomgr.notests transparent_hugepage=never'

# Bochs cannot load a kernel itself.
boot_bochs() {
  [ -e bochs ] || unpack bochs bochs bochs-term bochsbios vgabios isolinux syslinux-common genisoimage
  rm -rf iso disk.lock
  mkdir iso
  cp "$2/kernel" "$2/initrd" bochs/usr/lib/ISOLINUX/isolinux.bin bochs/usr/lib/syslinux/modules/bios/ldlinux.c32 iso
  echo "default /kernel initrd=/initrd $KERNEL_OPTIONS nokaslr init_on_alloc=0 ibt=off idle=halt ${link_port:+tsc_early_khz=100000} $4" >iso/isolinux.cfg
  run_tool bochs/usr/bin/genisoimage -quiet -o boot.iso -b isolinux.bin -no-emul-boot -boot-load-size 4 -boot-info-table iso
  cat >bochsrc <<END
cpu: model=$3, ips=100000000, ignore_bad_msrs=1, reset_on_triple_fault=0
memory: guest=768, host=768
romimage: file=bochs/usr/share/bochs/BIOS-bochs-latest, options=fastboot
vgaromimage: file=bochs/usr/share/vgabios/vgabios.bin
display_library: term
plugin_ctrl: speaker=0
sound: driver=dummy
clock: sync=none, time0=utc
pci: enabled=1, chipset=i440fx
ata0-master: type=disk, path=disk, mode=flat, cylinders=$CYLINDERS, heads=$HEADS, spt=$SECTORS
ata1-master: type=cdrom, path=boot.iso, status=inserted
boot: cdrom
com1: enabled=1, mode=file, dev=console.log
com2: enabled=1, mode=socket-client, dev=127.0.0.1:$1
panic: action=fatal
error: action=ignore
END
  # A linked machine's clock must follow real time, for which its kernel also needs the true rate of the TSC.
  [ -z "$link_port" ] || cat >>bochsrc <<END
clock: sync=slowdown, time0=utc
ata0-master: mode=volatile
e1000: enabled=1, mac=52:54:00:00:00:00, ethmod=socket, ethdev=$link_port
END
  TERM=vt100 LTDL_LIBRARY_PATH=$PWD/bochs/usr/lib/x86_64-linux-gnu/bochs/plugins run_tool bochs/usr/bin/bochs-bin -q -f bochsrc
}

case $1 in
  create) create "${3-}" ;;
  qemu)
    link=
    [ -z "$link_port" ] || link="-snapshot -device e1000,netdev=link,romfile=,mac=52:54:00:00:00:0$link_end
      -netdev socket,id=link,localaddr=127.0.0.1:$((link_port + link_end)),udp=127.0.0.1:$((link_port + 1 - link_end))"
    # shellcheck disable=SC2086 # These are several options.
    exec qemu-system-x86_64 $link -accel tcg -cpu "$5,check=off" -smp 1 -m 768 -nodefaults -display none -no-reboot \
      -kernel "$4/kernel" -initrd "$4/initrd" -append "$KERNEL_OPTIONS $6" -drive file=disk,format=raw,if=ide,cache=unsafe \
      -serial file:console.log -serial "tcp:127.0.0.1:$3" >emulator.log 2>&1
    ;;
  bochs) boot_bochs "$3" "$4" "$5" "$6" >emulator.log 2>&1 </dev/null ;;
esac
