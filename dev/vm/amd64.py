"""The hardened x86-64 system. SELinux and fapolicyd are installed, but off until a test asks."""

from dev.vm.image import ADDRESS, System

_HARDENED = f"""
mkdir -p /etc/initramfs-tools/conf.d
printf 'MODULES=list\\nCOMPRESS=zstd\\nCOMPRESSLEVEL=1\\nFSTYPE=ext4\\nRESUME=none\\n' \\
  >/etc/initramfs-tools/conf.d/small
$install initramfs-tools zstd ufw hardening-runtime
printf 'virtio_pci\\nvirtio_blk\\nvirtio_net\\nvirtio_rng\\n' >>/etc/initramfs-tools/modules
$install linux-image-cloud-amd64

printf '[Match]\\nName=e*\\n[Network]\\nAddress={ADDRESS}/24\\nLinkLocalAddressing=no\\n' \\
  >/etc/systemd/network/link.network
systemctl enable systemd-networkd.service ufw.service
systemctl mask getty.target e2scrub_reap.service ldconfig.service

# What `ufw allow 22/tcp && ufw enable` leaves.
sed -i 's/^ENABLED=no/ENABLED=yes/' /etc/ufw/ufw.conf
sed -i '/^### RULES ###/a \\
### tuple ### allow tcp 22 0.0.0.0/0 any 0.0.0.0/0 in\\
-A ufw-user-input -p tcp --dport 22 -j ACCEPT' /etc/ufw/user.rules
grep -q 'dport 22' /etc/ufw/user.rules

# Nothing reaches the disk by itself, however long a test takes: only what a program flushes.
echo '/dev/vda / ext4 commit=3600,noauto_da_alloc 0 0' >/etc/fstab
printf 'vm.dirty_writeback_centisecs=0\\nvm.dirty_background_ratio=60\\nvm.dirty_ratio=80\\n' \\
  >/etc/sysctl.d/no-writeback.conf
"""

# Debian's package has neither a list of trusted files nor usable rules. These are the rules that
# fapolicyd's makers call known-libs, and the trusted files stand for RPM's database.
_FAPOLICYD = r"""
systemctl disable fapolicyd.service
cd /usr/share/fapolicyd/sample-rules
cp 10-* 2[01]-* 30-* 4[012]-* 7[02]-* 9[05]-* /etc/fapolicyd/rules.d
sed -i 's/^trust = .*/trust = file/' /etc/fapolicyd/fapolicyd.conf
find /usr/bin /usr/sbin /usr/lib /usr/libexec /etc/python3* -type f \
  \( -perm /111 -o -name '*.so*' -o -name '*.py*' \) | python3 -c '
import hashlib, sys
for path in sys.stdin.read().splitlines():
    content = open(path, "rb").read()
    print(path, len(content), hashlib.sha256(content).hexdigest())
' >/etc/fapolicyd/trust.d/packages
"""

# auditd flushes its log, which would save other files from a power cut too.
_SELINUX = r"""
mkdir /etc/systemd/system/auditd.service.d
printf '[Unit]\nConditionSecurity=selinux\n' >/etc/systemd/system/auditd.service.d/selinux.conf
sed -i 's/^SELINUX=.*/SELINUX=enforcing/' /etc/selinux/config
# Debian's policy does not know fapolicyd, and would not let it watch a file system.
echo '(allow initrc_t file_type (dir (watch_sb watch_with_perm)))' >/root/fapolicyd.cil
semodule --noreload --install /root/fapolicyd.cil
"""

# This only writes attributes of files, for which setfiles needs /proc/self/fd.
_LABEL = """
unshare --mount sh -ec 'mount -t proc -o ro,subset=pid proc proc
chroot . setfiles -m -F -e /proc /etc/selinux/default/contexts/files/file_contexts /'
"""

SYSTEM = System(
    "amd64",
    f"{_HARDENED}$install fapolicyd auditd selinux-policy-default{_FAPOLICYD}{_SELINUX}",
    qemu=("qemu-system-x86_64",),
    package="qemu-system-x86",
    console="ttyS0",
    awaited_unit="ufw",
    host_script=_LABEL,
)
