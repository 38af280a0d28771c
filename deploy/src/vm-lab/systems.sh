# shellcheck shell=bash
# Builds the kernels and disks of deploy/vm-lab, which sets $systems to the directory of the cached root file systems.

declare -g systems work
USER_ID=1500

# Runs a command in a root file system: in_system DIRECTORY COMMAND...
in_system() {
  # shellcheck disable=SC2016 # The inner shell expands these.
  unshare -m sh -c 'mount -t proc proc "$0/proc" && DEBIAN_FRONTEND=noninteractive exec chroot "$0" "$@"' "$@"
}

# Unpacks the release's kernel, and builds an initramfs that only mounts the disk: add_kernel DIRECTORY.
add_kernel() {
  local system=$1 initramfs=$1.initramfs package version module
  package=$(in_system "$system" apt-cache depends linux-image-cloud-amd64 | grep -om1 'linux-image-[0-9].*')
  version=${package#linux-image-}
  in_system "$system" sh -c "cd /tmp && apt-get -qq download $package"
  dpkg-deb --fsys-tarfile "$system"/tmp/linux-image-*.deb | tar -x -C "$system" --keep-directory-symlink
  rm "$system"/tmp/linux-image-*.deb
  rm -rf "$system/usr/lib/modules/$version"/kernel/{drivers/{infiniband,net/ethernet,scsi,md},fs/{btrfs,xfs}} "$initramfs"
  in_system "$system" depmod "$version"
  mkdir -p "$initramfs"/{bin,dev,root}
  cp "$system/bin/busybox" "$initramfs/bin"
  : >"$initramfs/modules"
  for module in $(in_system "$system" modprobe -S "$version" -aD virtio_pci virtio_blk ext4 | awk '$1 == "insmod" && !seen[$2]++ {print $2}'); do
    xz -dcf "$system$module" >"$initramfs/$(basename "$module" .xz)"
    basename "$module" .xz >>"$initramfs/modules"
  done
  cat >"$initramfs/init" <<'END'
#!/bin/busybox sh
/bin/busybox --install -s /bin
mount -t devtmpfs dev /dev
for module in $(cat /modules); do insmod "/$module"; done
until [ -e /dev/vda ]; do sleep 0.1; done
mount -t ext4 /dev/vda /root
exec switch_root /root /sbin/init
END
  chmod 755 "$initramfs/init"
  (cd "$initramfs" && find . | bin/busybox cpio -o -H newc) >"$system.initrd"
  mv "$system/boot/vmlinuz-$version" "$system.kernel"
}

# Creates the root file system and kernel of a Debian release, unless they exist: make_system RELEASE.
make_system() {
  local system=$systems/$1 mirror
  [[ ! -e $system.kernel ]] || return 0
  # shellcheck disable=SC2016 # apt expands this.
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | sed -n 1p)
  [[ -n $mirror ]] || fail "apt has no Debian mirror; run apt-get update"
  rm -rf --one-file-system "$system"
  mkdir -p "$system/etc/dpkg/dpkg.cfg.d"
  printf '%s\n' force-unsafe-io 'path-exclude=/usr/share/'{doc,info,locale}'/*' >"$system/etc/dpkg/dpkg.cfg.d/lab"
  debootstrap --variant=minbase "$1" "$system" "$mirror"
  printf '#!/bin/sh\nexit 101\n' >"$system/usr/sbin/policy-rc.d"
  chmod 755 "$system/usr/sbin/policy-rc.d"
  in_system "$system" apt-get -qq -y --no-install-recommends install apparmor busybox-static dbus iproute2 kmod \
    libpam-systemd nfs-kernel-server openssh-server polkitd procps python3 systemd-sysv udev
  in_system "$system" useradd -m -s /bin/bash -u "$USER_ID" ann
  in_system "$system" systemctl -q enable systemd-networkd
  in_system "$system" systemctl -q disable nfs-server apt-daily.timer apt-daily-upgrade.timer
  add_kernel "$system"
  rm -rf "$system"/usr/share/{doc,info,locale}/* "$system"/var/{cache/apt,lib/apt/lists}/* "$system/var/lib/dbus/machine-id"
}

# Gives a system its name, address and ssh key: configure MACHINE NUMBER DIRECTORY.
configure() {
  local root=$3 home
  echo "$1" >"$root/etc/hostname"
  md5sum <<<"$1" | cut -c1-32 >"$root/etc/machine-id"
  : >"$root/etc/resolv.conf"
  printf '127.0.0.1 localhost\n198.18.8.12 deb12\n198.18.8.13 deb13\n' >"$root/etc/hosts"
  printf '[Match]\nName=eth0\n[Network]\nAddress=198.18.8.%s/24\nLinkLocalAddressing=no\n' "$2" >"$root/etc/systemd/network/lab.network"
  for home in root home/ann; do install -D -m 600 "$work/key.pub" "$root/$home/.ssh/authorized_keys"; done
  chown -R "$USER_ID:$USER_ID" "$root/home/ann"
}

# Creates a machine's disk. The package is installed before the first boot, which is much faster than under emulation.
# Usage: make_disk MACHINE NUMBER RELEASE PACKAGE.
make_disk() {
  local root=$work/$1 manager
  cp -a "$systems/$3" "$root"
  configure "$1" "$2" "$root"
  cp "$4" "$root/tmp/mosey.deb"
  in_system "$root" apt-get -qq -y install /tmp/mosey.deb
  in_system "$root" systemctl -q disable mosd
  rm "$root/tmp/mosey.deb" "$root/usr/sbin/policy-rc.d"
  echo "MOSEY_TIME_FACTOR=$TIME_FACTOR" >>"$root/etc/environment"
  for manager in system user; do
    install -D -m 644 /dev/stdin "$root/etc/systemd/$manager/mosd.service.d/lab.conf" <<<$'[Service]\nTimeoutStartSec=20min'
  done
  mkfs.ext4 -q -d "$root" "$root.disk" 8G
  rm -rf --one-file-system "$root"
}
