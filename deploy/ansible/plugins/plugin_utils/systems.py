"""The shell commands that differ between Debian's family, Red Hat's family, SUSE and AIX."""

from __future__ import annotations

import re
import shlex
from abc import ABC, abstractmethod

from .node import NOTES, Failed, NodeAction, witness_instance

# Prints the system, the processor and the installed version, one on each line.
IDENTIFY = r"""
if [ "$(uname -s)" = AIX ]; then
    printf 'aix\nppc64\n'
    # install.sh makes this entry late, so an installation that broke off counts as none.
    lsitab hfresume >/dev/null 2>&1 && clmgr --version 2>/dev/null | sed 's/.* //'
elif command -v apt-get >/dev/null && command -v dpkg >/dev/null; then  # SUSE may have an apt-get too
    echo apt; dpkg --print-architecture
    dpkg-query -W -f '${db:Status-Status} ${Version}\n' holdfast 2>/dev/null | sed -n 's/^installed //p'
elif manager=$(command -v dnf || command -v zypper); then
    echo "${manager##*/}"; uname -m
    rpm -q --qf 'installed %{VERSION}\n' holdfast 2>/dev/null | sed -n 's/^installed //p'
else
    echo unknown; uname -m
fi
:"""

INBOX = NOTES + "/packages"


def identify(action: NodeAction) -> tuple[System, str]:
    """The node's system, and the installed version or ""."""
    out = action.must("find out which system this is", "echo holdfast-system; " + IDENTIFY)
    name, processor, version = ([*out.split("holdfast-system")[-1].split(), ""])[:3]
    if name not in SYSTEMS:
        raise Failed("this machine runs no AIX, and has none of apt-get, dnf and zypper")
    return SYSTEMS[name](processor), version


def ordinal(version: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", version)]


class System(ABC):
    """Each method but pattern returns a shell command."""

    name: str
    PACKAGES: tuple[str, ...]
    # Succeeds on a machine that installs only signed files.
    WANTS_SIGNATURES = "false"

    def __init__(self, processor: str) -> None:
        self.processor = processor

    @abstractmethod
    def pattern(self, package: str) -> str:
        """Matches the file name of a package. The group is its version."""

    @abstractmethod
    def install_files(self, upgrade: bool) -> str: ...

    @abstractmethod
    def install_named(self, version: str, own_source: bool) -> str: ...

    @abstractmethod
    def running(self, witness_of: str) -> str: ...

    @abstractmethod
    def start(self, witness_of: str) -> str: ...


class Systemd(System):
    """What the Linux systems share."""

    PACKAGES = ("holdfast-client", "holdfast")
    KEY: str
    SOURCE: str

    @abstractmethod
    def source(self, url: str) -> str:
        """The text of the file SOURCE."""

    @staticmethod
    def units(witness_of: str) -> str:
        return shlex.quote("holdfast-witness@" + witness_instance(witness_of)) if witness_of else "holdfast-deadman holdfast"

    def running(self, witness_of: str) -> str:
        return f"for unit in {self.units(witness_of)}; do systemctl is-enabled -q $unit && systemctl is-active -q $unit || exit 1; done"

    def start(self, witness_of: str) -> str:
        units = self.units(witness_of)
        return f"systemctl enable --now {units} || {{ for unit in {units}; do journalctl -q -n 4 -o cat -u $unit; done >&2; exit 1; }}"


class Apt(Systemd):
    name = "apt"
    KEY, SOURCE = "/etc/apt/keyrings/holdfast.asc", "/etc/apt/sources.list.d/holdfast.list"
    # An administrator's /etc/default/holdfast stays as it is.
    INSTALL = "DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-remove -o DPkg::Lock::Timeout=300 -o Dpkg::Options::=--force-confold"

    def pattern(self, package: str) -> str:
        return rf"{package}_(\d[\w.+~]*)_{self.processor}\.deb"

    def source(self, url: str) -> str:
        return f"deb [signed-by={self.KEY}] {url}/apt stable main\n"

    def install_files(self, upgrade: bool) -> str:
        return f"{self.INSTALL} {INBOX}/*.deb"

    def install_named(self, version: str, own_source: bool) -> str:
        # With our own source, another source that is broken must not fail the run.
        only = f"-o Dir::Etc::SourceList={self.SOURCE} -o Dir::Etc::SourceParts=- -o APT::Get::List-Cleanup=0 -o APT::Update::Error-Mode=any"
        names = shlex.join(f"{name}={version}" if version else name for name in self.PACKAGES)
        return f"apt-get update -q {only if own_source else ''} && {self.INSTALL} {names}"


class Rpm(Systemd):
    """What dnf and zypper share, which includes the repository."""

    KEY = "/etc/pki/rpm-gpg/holdfast.asc"

    def pattern(self, package: str) -> str:
        return rf"{package}-(\d[\w.+~]*)-1\.{self.processor}\.rpm"

    def source(self, url: str) -> str:
        return f"[holdfast]\nname=Holdfast\nbaseurl={url}/dnf\ngpgcheck=1\nrepo_gpgcheck=1\ngpgkey=file://{self.KEY}\n"


class Dnf(Rpm):
    name = "dnf"
    SOURCE = "/etc/yum.repos.d/holdfast.repo"
    WANTS_SIGNATURES = (r"grep -Eiqs '^localpkg_gpgcheck\s*=\s*(1|yes|true|on)' /etc/dnf/dnf.conf || "
                        "rpm --eval '%{?_pkgverify_level}' | grep -Eqx 'all|signature'")

    def install_files(self, upgrade: bool) -> str:
        return f"dnf install -y {INBOX}/*.rpm"

    def install_named(self, version: str, own_source: bool) -> str:
        return "dnf install -y --refresh " + shlex.join(f"{name}-{version}" if version else name for name in self.PACKAGES)


class Zypper(Rpm):
    name = "zypper"
    SOURCE = "/etc/zypp/repos.d/holdfast.repo"
    WANTS_SIGNATURES = "true"
    ZYPPER = "ZYPP_LOCK_TIMEOUT=300 zypper --non-interactive"
    # These statuses follow a complete installation: reboot, run zypper again, and another repository is broken.
    DONE = "case $? in 0 | 102 | 103 | 106) ;; *) false ;; esac"

    def source(self, url: str) -> str:
        return super().source(url) + "pkg_gpgcheck=1\ntype=rpm-md\nenabled=1\nautorefresh=1\n"

    def install_files(self, upgrade: bool) -> str:
        return f"{self.ZYPPER} install {INBOX}/*.rpm; {self.DONE}"

    def install_named(self, version: str, own_source: bool) -> str:
        # zypper would ask whether to trust a key that rpm does not have.
        trust = f"rpm --import {self.KEY} && {self.ZYPPER} refresh holdfast || exit; " if own_source else ""
        names = shlex.join(f"{name}={version}" if version else name for name in self.PACKAGES)
        return f"{trust}{self.ZYPPER} install {names}; {self.DONE}"


class Aix(System):
    name = "aix"
    PACKAGES = ("holdfast",)
    # Beside an installed PowerHA the subsystem is called holdfast; otherwise that is a synonym of clstrmgrES.
    DAEMON = "daemon=clstrmgrES; lssrc -S -s clstrmgrES | grep -q /clstrmgrd: || daemon=holdfast; "

    def pattern(self, package: str) -> str:
        return rf"{package}-(\d[\w.+~]*)\.aix\.ppc64\.tar\.gz"

    def install_files(self, upgrade: bool) -> str:
        restart = f" && {{ {self.DAEMON} ! lssrc -s $daemon | grep -q active || ./install.sh restart; }}" if upgrade else ""
        return f"cd {INBOX} && gzip -dc holdfast-*.tar.gz | tar -xf - && cd $(dirname holdfast-*/install.sh) && ./install.sh install{restart}"

    def install_named(self, version: str, own_source: bool) -> str:
        raise Failed("AIX has no repository of Holdfast. Set holdfast_packages to the directory that has the archive for AIX")

    def running(self, witness_of: str) -> str:
        if witness_of:
            raise Failed("a witness must run Linux")
        return self.DAEMON + "for name in hfdeadman $daemon; do lssrc -s $name | grep -q active || exit 1; done"

    def start(self, witness_of: str) -> str:
        return self.DAEMON + "for name in hfdeadman $daemon; do lssrc -s $name | grep -q active || startsrc -s $name || exit 1; done"


SYSTEMS: dict[str, type[System]] = {Apt.name: Apt, Dnf.name: Dnf, Zypper.name: Zypper, Aix.name: Aix}
