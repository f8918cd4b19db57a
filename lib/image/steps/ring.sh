#!/bin/sh
# Prepares the system for a Cassandra node: its directories, the operator command, and kernel and network settings.
set -eu

# release.sh created the user. cassandra-node.js writes the configuration here before each start.
install -d -o cassandra -g cassandra -m 0750 /etc/cassandra
# The mount point of the data volume, which has its own owner and mode.
install -d -o cassandra -g cassandra -m 0750 /var/lib/cassandra

# A wrapper for operators. It uses sudo because only root can read the node's settings.
cat >/usr/local/bin/cassandra-node <<'END'
#!/bin/sh
if [ "$(id -u)" != 0 ]; then exec sudo "$0" "$@"; fi
exec /opt/picl-idp/node/bin/node --env-file=/etc/picl-idp/ring-node.env /opt/picl-idp/release/cassandra-node.js "$@"
END
chmod 0755 /usr/local/bin/cassandra-node

# TCP keepalives stop stateful firewalls from dropping idle connections: 5 probes, 60 s apart, after 60 s.
cat >/etc/sysctl.d/60-picl-idp-cassandra.conf <<'END'
vm.max_map_count = 1048575
vm.swappiness = 1
net.ipv4.tcp_keepalive_time = 60
net.ipv4.tcp_keepalive_intvl = 60
net.ipv4.tcp_keepalive_probes = 5
END
# Stop networkd from deleting the node's policy routing rules and routes when it restarts.
mkdir -p /etc/systemd/networkd.conf.d
cat >/etc/systemd/networkd.conf.d/picl-idp.conf <<'END'
[Network]
ManageForeignRoutes=no
ManageForeignRoutingPolicyRules=no
END
# Cassandra reads small rows at random: 4 KiB ahead is enough. The data volume is the only XFS disk; NVMe numbers can change at a reboot.
mkdir -p /etc/udev/rules.d
cat >/etc/udev/rules.d/60-picl-idp-read-ahead.rules <<'END'
ACTION=="add|change", SUBSYSTEM=="block", ENV{DEVTYPE}=="disk", ENV{ID_FS_TYPE}=="xfs", ATTR{queue/read_ahead_kb}="4"
END
