# Installs the service of test_install_guide.py. Like a vendor's guide, it has no #!, uses Bash's
# syntax, and expects somebody to answer. It first builds the vendor's repository.

source /etc/os-release
mkdir -p /opt/vendor/{shop,shop-common}/DEBIAN /opt/vendor/shop/{usr/bin,lib/systemd/system}
cd /opt/vendor
for name in shop{,-common}; do
    printf '%s\n' "Package: $name" 'Version: 1' 'Architecture: all' 'Maintainer: lab <lab@localhost>' \
        "Description: for $ID" >"$name/DEBIAN/control"
done
echo 'Depends: shop-common' >>shop/DEBIAN/control # apt asks only about a further package

cat >shop/DEBIAN/templates <<'END'
Template: shop/name
Type: string
Default: corner
Description: The shop's name
END

cat >shop/DEBIAN/postinst <<'END'
#!/bin/sh -e
. /usr/share/debconf/confmodule
db_input critical shop/name || true
db_go
db_get shop/name
echo "$RET $DEBIAN_FRONTEND" >/etc/shop-answers
END

cat >shop/lib/systemd/system/shop.service <<'END'
[Service]
ExecStart=/usr/bin/shop
[Install]
WantedBy=multi-user.target
END

printf '[Timer]\nOnActiveSec=1\nAccuracySec=1\n' >shop/lib/systemd/system/report.timer
printf '[Service]\nType=oneshot\nExecStart=sh -c "echo %%H >>/var/lib/shop/reports"\n' \
    >shop/lib/systemd/system/report.service

cat >shop/usr/bin/shop <<'END'
#!/usr/bin/python3
"""Appends each request to its port's file, and answers with the host's name and that file."""
import os, select, socket

FILES = {8080: "/srv/shop/orders/all", 8081: "/var/lib/shop/all"}
IP_PKTINFO = 8

def answer(port, request):
    with open(FILES.get(port, FILES[8080]), "a+b") as file:
        file.write(request and request + b" ")
        file.flush()
        os.fsync(file.fileno())
        file.seek(0)
        return socket.gethostname().encode() + b" " + file.read()

udp = socket.socket(type=socket.SOCK_DGRAM)
udp.setsockopt(socket.IPPROTO_IP, IP_PKTINFO, 1)
udp.bind(("", 7001))
listeners = [socket.create_server(("", port)) for port in FILES]
while True:
    for ready in select.select([udp, *listeners], [], [])[0]:
        if ready is udp:
            request, destination, _, client = udp.recvmsg(99, 99)
            udp.sendmsg([answer(7001, request)], destination, 0, client)
            continue
        try:
            with ready.accept()[0] as connection:
                connection.settimeout(1)
                if request := connection.recv(99):
                    connection.sendall(answer(ready.getsockname()[1], request))
        except OSError:
            pass
END

chmod 755 shop/{DEBIAN/postinst,usr/bin/shop}
for name in shop{,-common}; do
    dpkg-deb --build "$name" >&2
    cat "$name/DEBIAN/control"
    read -r sum _ < <(sha256sum "$name.deb")
    printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' "$name.deb" "$(stat -c %s "$name.deb")" "$sum"
done >Packages

echo 'deb [trusted=yes] file:/opt/vendor ./' | sudo tee /etc/apt/sources.list.d/vendor.list
sudo apt-get update -o Dir::Etc::SourceList=sources.list.d/vendor.list -o Dir::Etc::SourceParts=-
sudo apt-get install shop
sudo mkdir -p /srv/shop/{orders,log} /var/lib/shop
sudo systemctl enable --now shop
