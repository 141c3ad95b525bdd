"""The arm64 system: Debian's arm64 packages, unpacked over the same packages for amd64.

The host cannot run their installation scripts, and an emulator would take long. What those scripts
have written for amd64, such as users and /etc, fits both architectures.
"""

from dev.vm.image import System

_PREPARE = r"""
packages=$(dpkg-query -W -f '${Package} ')
$install kmod cpio
systemctl mask getty.target e2scrub_reap.service ldconfig.service

mkdir -p /arm64/packages /arm64/initrd/dev /arm64/initrd/root
printf 'APT::Architecture "arm64";\nAPT::Architectures "arm64";\n' >/etc/apt/apt.conf.d/arm64
apt-get -qq update
cd /arm64/packages
apt-get -qq download $packages kmod
cd /arm64
kernel=$(apt-cache depends linux-image-cloud-arm64 | sed -n 's/ *Depends: linux-image-//p')
apt-get -qq download "linux-image-$kernel" busybox-static

# Byte code fits both architectures too, and this Python can still write it.
for package in linux-image-*.deb packages/libpython3*.deb; do
  dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C /
done
python3 -m compileall -q /usr/lib/python3.*

# The kernel passes the option `address` of its command line to init, as a variable.
depmod "$kernel"
dpkg-deb -x busybox-static*.deb initrd
cd initrd
modules=$(modprobe -S "$kernel" --show-depends -a virtio_pci virtio_blk virtio_net virtio_rng \
  crc32c_generic ext4 | awk '$1 == "insmod" && !seen[$2]++ { printf "%s ", $2 }')
cp --parents $modules .
cat >init <<END
#!/bin/busybox sh
for module in $modules; do busybox insmod \$module; done
busybox ip address add \$address/24 dev eth0
busybox ip link set eth0 up
busybox mount -t devtmpfs dev /dev
busybox mount -t ext4 /dev/vda /root
exec busybox switch_root /root /sbin/init
END
chmod +x init
find . | cpio --quiet -o -H newc >"/boot/initrd.img-$kernel"
"""

_REPLACE_PROGRAMS = """
for package in arm64/packages/*.deb; do
  dpkg-deb --fsys-tarfile "$package" |
    tar -x --keep-directory-symlink --exclude=./etc --exclude=./var
done
rm -r arm64 etc/ld.so.cache usr/lib/x86_64-linux-gnu
"""

SYSTEM = System(
    "arm64",
    _PREPARE,
    qemu=("qemu-system-aarch64", "-machine", "virt", "-cpu", "cortex-a72"),
    package="qemu-system-arm",
    console="ttyAMA0",
    awaited_unit="multi-user.target",
    host_script=_REPLACE_PROGRAMS,
)
