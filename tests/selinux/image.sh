#!/bin/sh
# Writes disk.img and both kernels into the current directory, in a mount namespace of its own.
# It expects policy/ (built), packages/, kernels/ and upper/ there. $1: overlay's lowerdir.
set -eu

mkdir -p work root
mount -t overlay overlay -o "lowerdir=$1,upperdir=upper,workdir=work" root
rm -rf root/usr/share/doc root/usr/share/locale root/usr/share/man \
    root/usr/lib/python3/dist-packages/awscli root/usr/lib/python3/dist-packages/botocore
mke2fs -q -F -t ext4 -d root disk.img 4G
umount root
mount -o loop disk.img root
mount -t proc proc root/proc
mount --bind /dev root/dev

# Unpacking is enough for all but muster.
for package in packages/*.deb; do
    dpkg-deb --fsys-tarfile "$package" | tar --extract --directory root --keep-directory-symlink
done
for package in kernels/*.deb; do dpkg-deb --extract "$package" kernels; done
mkdir -p root/usr/lib/modules
cp -R kernels/usr/lib/uml/modules/* kernels/lib/modules/* root/usr/lib/modules
cp kernels/usr/bin/linux.uml .
cp kernels/boot/vmlinuz-* vmlinuz

contexts=root/etc/selinux/targeted/contexts
mkdir -p $contexts/files root/etc/selinux/targeted/policy root/var/lib/selinux
cp policy/config/appconfig-mcs/*_contexts $contexts
printf 'SELINUX=enforcing\nSELINUXTYPE=targeted\n' >root/etc/selinux/config
# The policy's own aliases, those of Red Hat's packaging, and those for Debian's paths.
cat policy/config/file_contexts.subs_dist - >$contexts/files/file_contexts.subs_dist <<END
/lib /usr/lib
/etc/systemd/system /usr/lib/systemd/system
/run/systemd/system /usr/lib/systemd/system
/run/systemd/generator /usr/lib/systemd/system
/usr/lib/x86_64-linux-gnu /usr/lib
/usr/lib/pacemaker /usr/libexec/pacemaker
/usr/lib/postgresql/$(ls root/usr/lib/postgresql)/bin /usr/bin
END
cp policy/base.pp policy/names.cil root/root

chroot root sh -eu <<'END'
for kernel in /usr/lib/modules/*; do depmod "${kernel##*/}"; done
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
chmod 755 /usr/sbin/policy-rc.d
dpkg --install /root/muster.deb
rm -r /var/lib/postgresql/*/main # RHEL's package creates no database
systemd-machine-id-setup

semodule --noreload --install /root/base.pp --install /root/names.cil
# muster's setup script for RHEL. Its packages are installed already.
mkdir /root/stubs
ln -s /bin/true /root/stubs/dnf
ln -s /bin/true /root/stubs/rpm
PATH=/root/stubs:$PATH sh /root/setup.sh

# A shell that systemd starts in Pacemaker's domain.
cp /bin/dash /usr/local/sbin/cluster-shell
echo '/usr/local/sbin/cluster-shell -- system_u:object_r:cluster_exec_t:s0' \
    >>/etc/selinux/targeted/contexts/files/file_contexts.homedirs
END
umount root/proc root/dev
setfiles -F -r root -c root/etc/selinux/targeted/policy/policy.* $contexts/files/file_contexts root
