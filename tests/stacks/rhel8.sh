#!/bin/sh
# Installs /mnt/pacemaker and /mnt/pcs over Debian's packages. rhel8.py runs it inside a new layer.
set -eu

cd /mnt/pacemaker
# Debian's paths, and the options that rpm/pacemaker.spec.in chooses for RHEL 8.
if [ ! -e Makefile ]; then
    ./autogen.sh
    ./configure CFLAGS=-O0 --prefix=/usr --sysconfdir=/etc --localstatedir=/var \
        --libdir="/usr/lib/$(gcc -print-multiarch)" --libexecdir=/usr/lib \
        --with-runstatedir=/run --with-configdir=/etc/default \
        --disable-static --disable-fatal-warnings --disable-dependency-tracking \
        --enable-compat-2.0 --enable-legacy-links --with-concurrent-fencing-default=true
fi
rm -rf /usr/lib/pacemaker /usr/share/pacemaker
for part in include lib daemons tools xml agents; do
    make --jobs="$(nproc)" -C "$part" MANS=
    make -C "$part" MANS= install
done
ldconfig

cd /mnt/pcs
# A full installation wants fonts and an SNMP library, so configure only fills in the paths.
python=/usr/libexec/platform-python
cp -a /mnt/python /opt/platform-python
ln -s /opt/platform-python/bin/python3 "$python"
echo /usr/lib/python3.6/site-packages > /opt/platform-python/lib/python3.6/site-packages/pcs.pth
./autogen.sh
./configure PYTHON="$python" KILLALL=/usr/bin/killall --enable-tests-only --enable-use-local-cache-only
rm -rf /usr/lib/python3/dist-packages/pcs* /usr/share/pcs /usr/share/pcsd
"$python" setup.py --quiet install --root=/
mkdir /usr/share/pcs
mv /usr/sbin/pcs_internal /usr/share/pcs/
cp -r data /usr/share/pcs/
cp -r pcsd /usr/share/
cp pcsd/pcsd.service pcsd/pcsd-ruby.service /lib/systemd/system/
