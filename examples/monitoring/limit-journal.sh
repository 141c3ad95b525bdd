#!/bin/sh
# Limit the journal of the whole machine. Run it as root; etcd keeps running.
# A service may log RateLimitBurst messages in 30 seconds, by default 10,000, and a multiple of that
# while the journal has much room. journald drops the rest.
set -eu
mkdir -p /etc/systemd/journald.conf.d
cat > /etc/systemd/journald.conf.d/size.conf <<END
[Journal]
Storage=persistent
SystemMaxUse=1.5G
RateLimitBurst=5000
END
systemctl restart systemd-journald
journalctl --flush
