#!/bin/sh
# mount-data DEVICE: mounts /data as /etc/fstab says. Formats the device only if it is blank.
set -eu
device=$1

# The volume is attached while the machine boots, or by the next update if this one fails.
until [ -e "$device" ]; do
	sleep 2
done

# blkid exits with 2 for a blank device, but also for one that it cannot read.
head -c 1M "$device" >/dev/null
status=0
blkid --probe "$device" || status=$?
if [ "$status" -eq 2 ]; then
	mkfs.ext4 -q "$device"
fi

systemctl daemon-reload
systemctl start data.mount
