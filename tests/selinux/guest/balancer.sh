# shellcheck shell=sh
# The balancer's agent, with a client in another network namespace. Pacemaker does not run.
. /root/guest/common.sh

agent() {
    in_cluster env OCF_RESOURCE_INSTANCE=front OCF_RESKEY_port=80 OCF_RESKEY_target_port=8080 \
        /usr/lib/ocf/resource.d/muster/balancer "$1"
}
client() { nsenter --target "$far" --net nc -z -w 20 192.0.2.1 8080; }

prepare
unshare --net sleep infinity &
far=$!
nc -dkl 80 &
modprobe veth
ip link add near up type veth peer far netns $far
ip address add 192.0.2.1/24 dev near
nsenter --target $far --net sh -c 'ip link set far up; ip address add 192.0.2.2/24 dev far'

try "balancer start" agent start
try "balancer client" client
try "balancer monitor" agent monitor
systemctl start nftables # flushes all rules
try "balancer client after nftables.service" client
nft flush ruleset
try "balancer monitor after a flush" agent monitor
try "balancer client after the repair" client
try "balancer stop" agent stop
try "balancer client after the stop" client
try "balancer monitor after the stop" agent monitor
denials "for the balancer"
kill $far $!
