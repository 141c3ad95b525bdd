"""Nodes get a repository of etcd's packages, which they build from the lab's archives.

The scripts of all packages start and restart etcd.service, each kind in its own way.
"""

from dev.nodes.inspection import shell
from tests.support.packages import apt

_UNPACK = """
mkdir -p /srv/repository /srv/build/programs; cd /srv/build
curl -fsS {url} | tar -xz --strip-components=1 -C programs
printf '[Service]\\nExecStart=/usr/bin/etcd\\n[Install]\\nWantedBy=multi-user.target\\n' >unit
"""


class Repository:
    """`routine` is another package, which shows that an upgrade of the machine did its work."""

    def __init__(self, lab, number):
        self.lab, self.number = lab, number
        self.shell(self.SET_UP)

    def shell(self, script):
        return shell(self.lab, self.number, f"set -e; export HOME=/root\n{script}")

    def publish(self, version):
        architecture = self.shell("dpkg --print-architecture")
        unpack = _UNPACK.format(url=self.lab.archive_url.format(version=version, arch=architecture))
        self.shell(f"version={version}\n{unpack}{self.BUILD}\nrm -r /srv/build")

    def installed(self):
        return self.shell("/usr/bin/etcd --version | sed -n 's/etcd Version: //p'")


class Rpm(Repository):
    """The node has dnf, without the versionlock plugin, in the place of apt."""

    SET_UP = f"""
{apt.install("dnf rpm createrepo-c")}
rm /usr/bin/apt-get
mkdir -p /etc/yum.repos.d /etc/dnf/vars /etc/rpm
echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros
echo 9 >/etc/dnf/vars/releasever
printf '[main]\\nbest=True\\nexclude=kernel*\\n' >/etc/dnf/dnf.conf
printf '[own]\\nbaseurl=file:///srv/repository\\ngpgcheck=0\\n' >/etc/yum.repos.d/own.repo
"""
    BUILD = """
cat >etcd.spec <<END
Name: etcd
Version: $version
Release: 1
Summary: etcd
License: Apache-2.0
AutoReqProv: no
Requires: routine
%description
%package -n routine
Summary: routine
Provides: /bin/sh
%description -n routine
%install
install -D -t %{buildroot}/usr/bin /srv/build/programs/etcd*
install -D -m 644 /srv/build/unit %{buildroot}/usr/lib/systemd/system/etcd.service
mkdir -p %{buildroot}/etc/etcd
%pre
getent passwd etcd || useradd --system etcd || :
%post
[ -e /srv/no-start ] || /bin/systemctl enable --now etcd.service
%postun
/bin/systemctl try-restart etcd.service || :
%post -n routine
echo $version >/srv/routine
%files
/usr/bin/etcd*
/usr/lib/systemd/system/etcd.service
%dir %attr(700, etcd, etcd) /etc/etcd
%files -n routine
END
rpmbuild --quiet -bb -D '_topdir /srv/build' -D '_rpmdir /srv/repository' \
  -D '_binary_payload w0.ufdio' -D '__os_install_post %nil' -D '_build_id_links none' etcd.spec
createrepo_c -q --update /srv/repository
"""
    UPGRADE = "dnf -y --refresh upgrade; dnf -y distro-sync"
    HOLDS = "cat /etc/dnf/dnf.conf"
    INSTALL_DEPENDENT = r"""
cd /srv; printf '%s\n' 'Name: site' 'Version: 1' 'Release: 1' 'Summary: site' 'License: MIT' \
  'Requires: etcd' %description %files >site.spec
rpmbuild --quiet -bb -D '_topdir /srv/site' site.spec; rpm -i site/RPMS/*/*.rpm
"""
    DEPENDENT = "rpm -q --queryformat '%{name}' site"


_DEB = """
build() {
  mkdir -p $1/DEBIAN
  printf 'Package: %s\\nVersion: %s\\nArchitecture: %s\\nDepends: %s\\n' \
    $1 $2 $(dpkg --print-architecture) "$3" >$1/DEBIAN/control
  printf 'Maintainer: tests <tests@example.org>\\nDescription: test\\n' >>$1/DEBIAN/control
  printf '#!/bin/sh -e\\n%s\\n' "$4" >$1/DEBIAN/postinst; chmod 755 $1/DEBIAN/postinst
  file=/srv/repository/$1_$2.deb
  dpkg-deb -Znone --build $1 $file
  printf 'Filename: ./%s\\nSize: %s\\nSHA256: %s\\n\\n' $1_$2.deb $(stat -c %s $file) \
    $(sha256sum $file | cut -d' ' -f1) | cat $1/DEBIAN/control - >>/srv/repository/Packages
  rm -r $1
}
build routine $version dpkg "echo $version >/srv/routine"
build etcd $version-9 'etcd-server, etcd-client'
"""


class Debian(Repository):
    """apt finds `etcd-server`, `etcd-client` and the transitional `etcd`."""

    SET_UP = """
rm -f /etc/apt/sources.list.d/*
echo 'deb [trusted=yes] file:/srv/repository ./' >/etc/apt/sources.list
apt-mark hold curl
"""
    BUILD = f"""{_DEB}
install -D -t etcd-server/usr/bin programs/etcd
install -D -m 644 unit etcd-server/lib/systemd/system/etcd.service
install -D -t etcd-client/usr/bin programs/etcd?tl
build etcd-client $version-1 routine
build etcd-server $version-1 routine \
  'deb-systemd-helper enable etcd.service; deb-systemd-invoke restart etcd.service'
"""
    UPGRADE = "apt-get update; apt-get -y dist-upgrade"
    HOLDS = "apt-mark showhold"
    INSTALL_DEPENDENT = r"""
cd /srv; mkdir -p site/DEBIAN
printf '%s\n' 'Package: site' 'Version: 1' 'Architecture: all' 'Depends: etcd-client | etcd' \
  'Maintainer: tests <tests@example.org>' 'Description: test' >site/DEBIAN/control
dpkg-deb --build site; dpkg -i site.deb
"""
    DEPENDENT = "dpkg-query -W -f '${Package}' site"


class Pigsty(Debian):
    """apt finds all programs in `etcd`, and a transitional `etcd` with a higher version."""

    BUILD = f"""{_DEB}
install -D -t etcd/usr/bin programs/etcd*
build etcd $version-1 routine \
  'systemctl disable --now etcd || :; /bin/systemctl restart etcd.service || :'
"""
