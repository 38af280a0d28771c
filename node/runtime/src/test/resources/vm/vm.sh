#!/bin/sh
# A virtual machine with Debian's kernel under software emulation. Needs Debian and qemu-system-x86, but not root.
#
#   vm.sh create DIRECTORY         downloads the kernel and CRIU once, and creates an empty disk
#   vm.sh boot DIRECTORY CPU JDK   runs a root shell on stdin and stdout; "exit" powers the machine off
#
# The machine has no network. It sees /usr, the JDK as /jdk and DIRECTORY/share as /share, all read-only.
set -eu
here=$(dirname -- "$(readlink -f -- "$0")")
PATH=$PATH:/usr/sbin
mkdir -p "$2/share"
cd "$2"

# Copies a kernel module into the initramfs, and lists it after its dependencies.
add_module() (
  file=$(find packages -name "$1.ko*")
  [ -n "$file" ] && [ ! -e "initramfs/$1.ko" ] || exit 0
  xz -dcf "$file" >"initramfs/$1.ko"
  for dependency in $(tr '\0' '\n' <"initramfs/$1.ko" | sed -n 's/^depends=//p' | tr , ' '); do
    add_module "$dependency"
  done
  echo "$1" >>initramfs/modules
)

download() {
  rm -rf packages initramfs ./*.deb
  kernel=$(apt-cache depends linux-image-amd64 | grep -om1 'linux-image-[0-9].*')
  apt-get -qq -o APT::Sandbox::User="$(id -un)" download "$kernel" busybox-static
  for package in ./*.deb; do dpkg-deb -x "$package" packages; done
  mkdir -p initramfs/bin initramfs/dev initramfs/root
  cp "$(find packages -path '*/bin/busybox')" initramfs/bin
  # The last row is for CRIU.
  for module in virtio_pci virtio_blk virtio_console 9pnet_virtio 9p crc32c_generic ext4 \
    unix_diag tcp_diag udp_diag raw_diag af_packet_diag netlink_diag veth nf_tables; do
    add_module "$module"
  done
  mv packages/boot/vmlinuz-* kernel
  rm -r packages ./*.deb
}

case $1 in
  create)
    [ -e kernel ] || download
    "${here%/node/runtime/*}/deploy/src/dist/libexec/get-criu" "$PWD/share/criu"
    install "$here/init" initramfs/init
    install "$here/live.sh" share/live
    for program in memory registers; do
      gcc -O1 -Wall -Wextra -Werror -Wl,-z,lazy -o "share/$program" "$here/$program.c" -lm
    done
    (cd initramfs && find . | bin/busybox cpio -o -H newc) >initrd
    rm -f disk
    mkfs.ext4 -q disk 2G
    ;;
  boot)
    export_options=local,security_model=none,readonly=on,multidevs=remap
    exec qemu-system-x86_64 -accel tcg -cpu "$3,check=off" -smp 1 -m 768 -nodefaults -display none -no-reboot \
      -kernel kernel -initrd initrd -append 'console=ttyS0 quiet panic=-1 mitigations=off no_timer_check cryptomgr.notests transparent_hugepage=never' \
      -serial file:console.log -drive file=disk,format=raw,if=virtio,cache=unsafe \
      -device virtio-serial -chardev stdio,id=shell -device virtserialport,chardev=shell \
      -virtfs "$export_options,path=/usr,mount_tag=usr" -virtfs "$export_options,path=$4,mount_tag=jdk" \
      -virtfs "$export_options,path=share,mount_tag=share" 2>qemu.log
    ;;
esac
