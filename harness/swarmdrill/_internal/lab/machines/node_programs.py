"""The programs in the PATH of the default node image. A lab test compares them with a real node."""

_NAMES = """
    add-shell addgroup adduser agetty apt apt-cache apt-cdrom apt-config apt-get apt-mark arch arpd arptables
    arptables-nft arptables-nft-restore arptables-nft-save arptables-restore arptables-save arptables-translate awk
    b2sum badblocks base32 base64 basename basenc bash bashbug blkdiscard blkid blkzone blockdev bridge busctl c_rehash
    capsh captoinfo cat chage chattr chcon chcpu chfn chgpasswd chgrp chmem chmod choom chown chpasswd chroot chrt chsh
    cksum clear clear_console cmp comm containerd containerd-shim containerd-shim-runc-v1 containerd-shim-runc-v2 cp
    csplit ctr ctstat curl cut cvtsudoers dash date dcb dd deb-systemd-helper deb-systemd-invoke debconf
    debconf-apt-progress debconf-communicate debconf-copydb debconf-escape debconf-set-selections debconf-show debugfs
    delgroup deluser devlink df diff diff3 dir dircolors dirname dmesg dnsdomainname docker docker-init docker-proxy
    dockerd domainname dpkg dpkg-deb dpkg-divert dpkg-maintscript-helper dpkg-preconfigure dpkg-query dpkg-realpath
    dpkg-reconfigure dpkg-split dpkg-statoverride dpkg-trigger du dumpe2fs e2freefrag e2fsck e2image e2label e2mmpstatus
    e2scrub e2scrub_all e2undo e4crypt e4defrag ebtables ebtables-nft ebtables-nft-restore ebtables-nft-save
    ebtables-restore ebtables-save ebtables-translate echo editor egrep env ex expand expiry expr factor faillock
    fallocate false fgrep filefrag find findfs findmnt flock fmt fold free fsck fsck.ext2 fsck.ext3 fsck.ext4 fsfreeze
    fstab-decode fstrim genl getcap getconf getent getopt getpcaps getty gpasswd gpg gpg-agent gpg-connect-agent gpgconf
    grep groupadd groupdel groupmod groups grpck grpconv grpunconv gunzip gzexe gzip halt hardlink head helpztags hostid
    hostname hostnamectl i386 iconv iconvconfig id infocmp infotocap init install installkernel invoke-rc.d ionice ip
    ip6tables ip6tables-apply ip6tables-legacy ip6tables-legacy-restore ip6tables-legacy-save ip6tables-nft
    ip6tables-nft-restore ip6tables-nft-save ip6tables-restore ip6tables-restore-translate ip6tables-save
    ip6tables-translate ipcmk ipcrm ipcs iptables iptables-apply iptables-legacy iptables-legacy-restore
    iptables-legacy-save iptables-nft iptables-nft-restore iptables-nft-save iptables-restore iptables-restore-translate
    iptables-save iptables-translate iptables-xml ischroot isosize join journalctl jq kernel-install kill killall5 ld.so
    ldattach ldconfig ldd less lessecho lessfile lesskey lesspipe link linux32 linux64 ln lnstat locale localectl
    localedef logger login loginctl logname logsave losetup ls lsattr lsblk lscpu lsipc lslocks lslogins lsmem lsns mawk
    mcookie md5sum mkdir mke2fs mkfifo mkfs mkfs.ext2 mkfs.ext3 mkfs.ext4 mkhomedir_helper mklost+found mknod mkswap
    mktemp more mount mountpoint mv namei nano nawk networkctl newgrp newusers nfnl_osf nft nice nisdomainname nl nohup
    nologin nproc nsenter nstat numfmt od openssl pager pam-auth-update pam_getenv pam_namespace_helper
    pam_timestamp_check partx passwd paste pathchk pdb3 perl pgrep pico pidof pidwait pinentry pinentry-curses ping
    ping4 ping6 pinky pivot_root pkill pldd pmap poweroff pr printenv printf prlimit ps ptx pwck pwconv pwd pwdx
    pwhistory_helper pwunconv py3clean py3compile py3versions pydoc3 pygettext3 python3 pzstd rbash rdma readlink
    readprofile realpath reboot remove-shell rename.ul renice reset resize2fs rev rgrep rm rmdir rmt rmt-tar rnano
    routel rrsync rsync rsync-ssl rtacct rtcwake rtmon rtstat run-parts run0 runc runcon runlevel runuser rview savelog
    scp script scriptlive scriptreplay sdiff sed select-editor sensible-browser sensible-editor sensible-pager
    sensible-terminal seq service setarch setcap setpriv setsid setterm sftp sg sh sha1sum sha224sum sha256sum sha384sum
    sha512sum shadowconfig shred shuf shutdown skill slabtop sleep snice sort split sqv ss ssh ssh-add ssh-agent
    ssh-argv0 ssh-copy-id ssh-keygen ssh-keyscan sshd start-stop-daemon stat stdbuf stty su sudo sudo_logsrvd
    sudo_sendlog sudoedit sudoreplay sulogin sum swaplabel swapoff swapon switch_root sync sysctl systemctl
    systemd-ac-power systemd-analyze systemd-ask-password systemd-cat systemd-cgls systemd-cgtop systemd-confext
    systemd-creds systemd-delta systemd-detect-virt systemd-escape systemd-firstboot systemd-id128 systemd-inhibit
    systemd-machine-id-setup systemd-mount systemd-notify systemd-path systemd-run systemd-socket-activate
    systemd-stdio-bridge systemd-sysext systemd-sysusers systemd-tmpfiles systemd-tty-ask-password-agent systemd-umount
    systemd-vpick tabs tac tail tar tarcat taskset tc tee telinit tempfile test tic timedatectl timeout tini tini-static
    tipc tload toe top touch tput tr true truncate tset tsort tty tune2fs tzselect ucf ucfq ucfr uclampset umount uname
    uncompress unexpand uniq unix_chkpwd unix_update unlink unshare unzstd update-alternatives update-ca-certificates
    update-passwd update-rc.d update-shells uptime useradd userdel usermod users varlinkctl vdir vdpa vi view vigr
    vim.tiny vipw visudo vmstat w wall watch wc wcurl wdctl whereis which which.debianutils who whoami wipefs x86_64
    xargs xtables-legacy-multi xtables-monitor xtables-nft-multi yes ypdomainname zcat zcmp zdiff zdump zegrep zfgrep
    zforce zgrep zic zless zmore znew zramctl zstd zstdcat zstdgrep zstdless zstdmt
    apply-daemon-json attach-disk data-root digest-files follow-engine-log load-workload node-disk node-init wipe-engine
"""
NODE_PROGRAMS = frozenset(_NAMES.split())
