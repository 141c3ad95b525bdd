"""Under emulation, the timers' services would take most of a machine's only processor."""

POSTPONE_TIMERS = r"""
for timer in etcd_backup etcd_exporter; do
  mkdir /etc/systemd/system/$timer.timer.d
  printf '[Timer]\nOnCalendar=\nOnActiveSec=1d\n' >/etc/systemd/system/$timer.timer.d/late.conf
done
"""
