#!/bin/sh
# Runs at each boot of the rehearsal's probe: it hangs twice, and then powers itself off.
echo >>/var/lib/muster-rehearsal-boots
boot=$(wc -l </var/lib/muster-rehearsal-boots)
sync
echo "muster-rehearsal boot $boot" >>/dev/console
[ "$boot" -le 2 ] || exec systemctl poweroff

# A container has no kernel of its own to halt.
systemd-detect-virt --quiet --container && exit
# A halted kernel ignores the power button, and EC2 leaves the instance running.
sleep 1
exec systemctl halt --force --force
